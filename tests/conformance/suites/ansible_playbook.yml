# Every module of community.rabbitmq that speaks HTTP. Each task has to change something the first time, and nothing the second.
- hosts: localhost
  gather_facts: false
  ignore_errors: true
  collections: [community.rabbitmq]
  module_defaults:
    community.rabbitmq.rabbitmq_vhost: &login
      { login_host: 127.0.0.1, login_port: "{{ http_port }}", login_user: guest, login_password: guest }
    community.rabbitmq.rabbitmq_user: *login
    community.rabbitmq.rabbitmq_exchange: *login
    community.rabbitmq.rabbitmq_queue: *login
    community.rabbitmq.rabbitmq_binding: *login
    community.rabbitmq.rabbitmq_policy: *login
  tasks:
    - tags: make
      block:
        - name: make a vhost
          rabbitmq_vhost: { name: shop }
        - name: make a user
          rabbitmq_user:
            user: clerk
            password: a long one
            tags: management,policymaker
            permissions: [{ vhost: shop, configure_priv: ^clerk, write_priv: .*, read_priv: .* }]
            topic_permissions: [{ vhost: shop, exchange: amq.topic, write_priv: ^clerk, read_priv: .* }]
        - name: make an exchange
          rabbitmq_exchange: { vhost: shop, name: orders, type: topic, arguments: { alternate-exchange: amq.fanout } }
        - name: make a queue
          rabbitmq_queue: { vhost: shop, name: mail, message_ttl: 60000, max_length: 10, max_priority: 5, dead_letter_exchange: amq.fanout }
        - name: make a quorum queue
          rabbitmq_queue: { vhost: shop, name: billing, arguments: { x-queue-type: quorum } }
        - name: bind a queue
          rabbitmq_binding: &binding { vhost: shop, source: orders, destination: billing, type: queue, routing_key: "paid.#" }
        - name: bind an exchange
          rabbitmq_binding: { vhost: shop, source: orders, destination: amq.direct, type: exchange, routing_key: "" }
        - name: make a policy
          rabbitmq_policy: { vhost: shop, name: short, pattern: ^mail, apply_to: queues, priority: "1", tags: { max-length: 5 } }
    - tags: remove
      block:
        - name: remove a policy
          rabbitmq_policy: { vhost: shop, name: short, state: absent }
        - name: remove a binding
          rabbitmq_binding: { <<: *binding, state: absent }
        - name: remove a queue
          rabbitmq_queue: { vhost: shop, name: billing, state: absent }
        - name: remove an exchange
          rabbitmq_exchange: { vhost: shop, name: orders, state: absent }
        - name: remove a user
          rabbitmq_user: { user: clerk, state: absent }
    - tags: end
      name: remove a vhost
      rabbitmq_vhost: { name: shop, state: absent }
