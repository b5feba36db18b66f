"""The suites, in the order in which they run: quick ones first.

A suite is a module with NAME, TITLE, VERSION, SOURCE (the registry), PEER and PEER_PASSES (measured on the same tests),
EXCLUDED (what is left out and why, for the table), FULL_ONLY where a quick run has no time for any of it,
NEEDS (a program that it cannot install: without it the suite is left out, and the run says so),
CONFIG where the broker needs one, STARTS_SERVERS where its tests start what they need, QUICK where it is slow: the part that a quick run takes (`run` is then told `is_part`), `prepare(folder)`, which fetches and installs, and `run(folder, ports)`, which returns {test: None or why it failed}.
"""

from . import (
    aiomqtt,
    amqp091_go,
    amqplib_js,
    amqpstorm_functional,
    ansible_modules,
    asyncio_clients,
    bunny,
    java_clients,
    kombu_amqp,
    mosquitto_scripts,
    mosquitto_vectors,
    nats_py,
    php_amqplib,
    pika_acceptance,
    py_amqp,
    qpid_python,
    rabbit_hole,
    rabbitmqadmin,
    rust_clients,
)

ALL = [
    mosquitto_vectors.STRICT,
    mosquitto_vectors.LENIENT,
    py_amqp,
    amqplib_js,
    pika_acceptance,
    kombu_amqp,
    bunny,
    mosquitto_scripts,
    aiomqtt,
    nats_py,
    amqpstorm_functional,
    rust_clients.LAPIN,
    rabbitmqadmin,
    java_clients,
    ansible_modules,
    qpid_python,
    php_amqplib,
    rust_clients.AMQPRS,
    rabbit_hole,
    amqp091_go,
    asyncio_clients.AIORMQ,
    asyncio_clients.AIO_PIKA,
]
