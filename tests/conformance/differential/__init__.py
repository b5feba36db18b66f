"""The differential test of AMQP 0-9-1: the same steps go to RabbitMQ and to BraidMQ, and the answers are compared.

A step is a dictionary: the channel (`on`), the method (`do`), its `fields`, and `properties` and `body` of a content,
or raw `frames`. Its answer is a list of events: dictionaries with `on`, the method (`is`) and all its fields.
A transcript is a list of pairs of step and answer. All of it is plain JSON.
"""
