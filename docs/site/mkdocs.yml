site_name: BraidMQ
docs_dir: ..
site_dir: ../../target/site
use_directory_urls: false
strict: true
hooks: [hooks.py]
exclude_docs: |
  /site/*
  !/site/README.md
  /examples/*/
not_in_nav: /repository/
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
theme:
  name: material
  font: false
  features: [content.code.copy, content.tabs.link, toc.integrate, navigation.footer]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
markdown_extensions:
  - toc: {permalink: true}
  - pymdownx.highlight
  - pymdownx.superfences
  - pymdownx.tabbed: {alternate_style: true}
nav:
  - Overview: README.md
  - Getting started:
      - Installing: installing.md
      - AMQP: getting-started/amqp.md
      - MQTT: getting-started/mqtt.md
      - NATS: getting-started/nats.md
      - Running the examples: examples/README.md
  - Moving in:
      - Compatibility: compatibility.md
      - Promises: repository/PROMISES.md
      - Sizing: sizing.md
      - Migrating: migrating.md
  - Operating:
      - Console: console.md
      - Command line: command-line.md
      - Security: security.md
      - Clusters and failures: operating.md
      - Kubernetes: kubernetes.md
      - Metrics: metrics.md
      - Tracing: tracing.md
  - Alerts:
      - All alerts: alerts/README.md
      - Not scraped: alerts/not-scraped.md
      - Node down: alerts/node-down.md
      - Degraded: alerts/degraded.md
      - Messages lost: alerts/messages-lost.md
      - Partition out of service: alerts/partition-out-of-service.md
      - Disk fills: alerts/disk-fills.md
      - Disk full: alerts/disk-full.md
      - Memory fills: alerts/memory-fills.md
      - Memory full: alerts/memory-full.md
      - Descriptors run out: alerts/descriptors-run-out.md
      - Connections refused: alerts/connections-refused.md
      - Backlog grows: alerts/backlog-grows.md
      - Consumers stuck: alerts/consumers-stuck.md
      - Messages dropped: alerts/messages-dropped.md
      - Publishes refused: alerts/publishes-refused.md
      - Messages unroutable: alerts/messages-unroutable.md
  - Reference:
      - Settings: repository/deploy/braidmq.toml.md
      - AMQP details: amqp.md
      - Management API: management.md
      - Changelog: repository/CHANGELOG.md
  - The project:
      - About: repository/README.md
      - Architecture: repository/ARCHITECTURE.md
      - Decisions: decisions.md
      - Contributing: repository/CONTRIBUTING.md
      - Writing docs: site/README.md
