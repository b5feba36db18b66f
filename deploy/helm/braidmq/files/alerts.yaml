# Alert rules for Prometheus, with or without Kubernetes: see docs/alerts/README.md.
# They expect a scrape job named braidmq. The Helm chart replaces that selector with its own.
groups:
  - name: braidmq
    rules:
      - alert: BraidMQNotScraped
        expr: absent(up{job="braidmq"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Prometheus knows no BraidMQ node, so no other alert can fire.
          runbook: docs/alerts/not-scraped.md
      - alert: BraidMQNodeDown
        expr: up{job="braidmq"} == 0 or braidmq_ready{job="braidmq"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A node is unreachable or serves no clients.
          runbook: docs/alerts/node-down.md
      - alert: BraidMQDegraded
        expr: braidmq_degraded{job="braidmq"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Something does not work on a node. Its /healthz says what.
          runbook: docs/alerts/degraded.md
      - alert: BraidMQMessagesLost
        expr: increase(braidmq_messages_lost_total{job="braidmq"}[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: Stored messages could not be read back from the disk.
          runbook: docs/alerts/messages-lost.md
      - alert: BraidMQPartitionOutOfService
        expr: braidmq_partitions_out_of_service{job="braidmq"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Queues are out of service because their log cannot be used.
          runbook: docs/alerts/partition-out-of-service.md
      - alert: BraidMQDiskFills
        expr: >-
          rabbitmq_disk_space_available_bytes{job="braidmq"} < 512 * 1024 * 1024
          or predict_linear(rabbitmq_disk_space_available_bytes{job="braidmq"}[1h], 4 * 3600) < 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A disk has under 512 MiB left, or will be full in four hours.
          runbook: docs/alerts/disk-fills.md
      - alert: BraidMQDiskFull
        expr: rabbitmq_alarms_free_disk_space_watermark{job="braidmq"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A disk is full. Publishers to durable queues wait.
          runbook: docs/alerts/disk-full.md
      - alert: BraidMQMemoryFills
        expr: braidmq_bodies_held_bytes{job="braidmq"} / rabbitmq_resident_memory_limit_bytes{job="braidmq"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Messages take over 80 % of the memory allowed for them.
          runbook: docs/alerts/memory-fills.md
      - alert: BraidMQMemoryFull
        expr: rabbitmq_alarms_memory_used_watermark{job="braidmq"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The memory for messages is full. Publishers to queues in memory wait.
          runbook: docs/alerts/memory-full.md
      - alert: BraidMQDescriptorsRunOut
        expr: rabbitmq_process_open_fds{job="braidmq"} / rabbitmq_process_max_fds{job="braidmq"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node uses over 80 % of its file descriptors.
          runbook: docs/alerts/descriptors-run-out.md
      - alert: BraidMQConnectionsRefused
        expr: increase(braidmq_connections_refused_total{job="braidmq"}[5m]) > 10
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A node keeps refusing connections.
          runbook: docs/alerts/connections-refused.md
      - alert: BraidMQBacklogGrows
        expr: braidmq_messages_ready{job="braidmq"} > 10000 and deriv(braidmq_messages_ready{job="braidmq"}[15m]) >= 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Over 10,000 messages wait, and the number is not falling.
          runbook: docs/alerts/backlog-grows.md
      - alert: BraidMQConsumersStuck
        expr: >-
          braidmq_messages_unacked{job="braidmq"} > 0
          and increase(braidmq_messages_settled_total{job="braidmq"}[5m]) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Consumers hold messages and acknowledge none.
          runbook: docs/alerts/consumers-stuck.md
      - alert: BraidMQMessagesDropped
        expr: >-
          increase(braidmq_messages_dropped_overflow_total{job="braidmq"}[10m]) > 0
          or increase(braidmq_messages_dropped_slow_total{job="braidmq"}[10m]) > 0
          or increase(braidmq_messages_dropped_limit_total{job="braidmq"}[10m]) > 0
          or increase(braidmq_messages_dropped_too_large_total{job="braidmq"}[10m]) > 0
          or increase(braidmq_messages_dropped_unconvertible_total{job="braidmq"}[10m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Messages keep being dropped before a client has taken them.
          runbook: docs/alerts/messages-dropped.md
      - alert: BraidMQPublishesRefused
        expr: increase(braidmq_messages_refused_total{job="braidmq"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A node keeps refusing published messages.
          runbook: docs/alerts/publishes-refused.md
      - alert: BraidMQMessagesUnroutable
        expr: >-
          rate(braidmq_messages_unroutable_total{job="braidmq"}[10m])
          / rate(braidmq_messages_published_total{job="braidmq"}[10m]) > 0.1
        for: 15m
        labels: {severity: info}
        annotations:
          summary: Over a tenth of the published messages reach nobody.
          runbook: docs/alerts/messages-unroutable.md
