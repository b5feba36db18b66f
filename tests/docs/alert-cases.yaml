# For each alert, series that make it fire at minute 60 and series that do not.
# One value a minute, in promtool's notation: 5x60 stays at 5 for an hour, 0+2x60 rises by 2 a minute.
BraidMQNotScraped:
  fires:
    - {}
  quiet:
    - {up: 1x60}
    - {up: 0x60}
BraidMQNodeDown:
  fires:
    - {up: 1x50 0x10}
    - {up: 1x60, braidmq_ready: 1x50 0x10}
  quiet:
    - {up: 1x60, braidmq_ready: 1x60}
    - {up: 1x59 0}
BraidMQDegraded:
  fires:
    - {braidmq_degraded: 0x50 1x10}
  quiet:
    - {braidmq_degraded: 0x57 1x3}
BraidMQMessagesLost:
  fires:
    - {braidmq_messages_lost_total: 0x55 1x5}
  quiet:
    - {braidmq_messages_lost_total: 0x20 1x40}
    - {braidmq_messages_lost_total: 3x55 0x5}
BraidMQPartitionOutOfService:
  fires:
    - {braidmq_partitions_out_of_service: 0x50 1x10}
  quiet:
    - {braidmq_partitions_out_of_service: 0x57 1x3}
BraidMQDiskFills:
  fires:
    - {rabbitmq_disk_space_available_bytes: 400000000x60}
    - {rabbitmq_disk_space_available_bytes: 20000000000-100000000x60}
  quiet:
    - {rabbitmq_disk_space_available_bytes: 20000000000-1000000x60}
BraidMQDiskFull:
  fires:
    - {rabbitmq_alarms_free_disk_space_watermark: 0x55 1x5}
  quiet:
    - {rabbitmq_alarms_free_disk_space_watermark: 1x55 0x5}
BraidMQMemoryFills:
  fires:
    - {braidmq_bodies_held_bytes: 81x60, rabbitmq_resident_memory_limit_bytes: 100x60}
  quiet:
    - {braidmq_bodies_held_bytes: 79x60, rabbitmq_resident_memory_limit_bytes: 100x60}
BraidMQMemoryFull:
  fires:
    - {rabbitmq_alarms_memory_used_watermark: 0x55 1x5}
  quiet:
    - {rabbitmq_alarms_memory_used_watermark: 1x55 0x5}
BraidMQDescriptorsRunOut:
  fires:
    - {rabbitmq_process_open_fds: 8100x60, rabbitmq_process_max_fds: 10000x60}
  quiet:
    - {rabbitmq_process_open_fds: 7900x60, rabbitmq_process_max_fds: 10000x60}
BraidMQConnectionsRefused:
  fires:
    - {braidmq_connections_refused_total: 0+5x60}
  quiet:
    - {braidmq_connections_refused_total: 0+1x60}
    - {braidmq_connections_refused_total: 0x57 500x3}
BraidMQBacklogGrows:
  fires:
    - {braidmq_messages_ready: 0+1000x60}
    - {braidmq_messages_ready: 20000x60}
  quiet:
    - {braidmq_messages_ready: 0+100x60}
    - {braidmq_messages_ready: 90000-1000x60}
BraidMQConsumersStuck:
  fires:
    - {braidmq_messages_unacked: 10x60, braidmq_messages_settled_total: 7x60}
  quiet:
    - {braidmq_messages_unacked: 10x60, braidmq_messages_settled_total: 0+1x60}
    - {braidmq_messages_unacked: 0x60, braidmq_messages_settled_total: 7x60}
BraidMQMessagesDropped:
  fires:
    - {braidmq_messages_dropped_overflow_total: 0+1x60}
    - {braidmq_messages_dropped_slow_total: 0+1x60}
    - {braidmq_messages_dropped_limit_total: 0+1x60}
    - {braidmq_messages_dropped_too_large_total: 0+1x60}
    - {braidmq_messages_dropped_unconvertible_total: 0+1x60}
  quiet:
    - {braidmq_messages_dropped_overflow_total: 9x60}
    - {braidmq_messages_dropped_duplicate_total: 0+1x60}
BraidMQPublishesRefused:
  fires:
    - {braidmq_messages_refused_total: 0+1x60}
  quiet:
    - {braidmq_messages_refused_total: 0x57 500x3}
BraidMQMessagesUnroutable:
  fires:
    - {braidmq_messages_unroutable_total: 0+20x60, braidmq_messages_published_total: 0+100x60}
  quiet:
    - {braidmq_messages_unroutable_total: 0+5x60, braidmq_messages_published_total: 0+100x60}
    - {braidmq_messages_unroutable_total: 0x60, braidmq_messages_published_total: 0x60}
