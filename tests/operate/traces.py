"""Spans as a collector gets them, read with OpenTelemetry's own definitions."""
import http.server
import socket
import threading

from node import PATIENCE_S, Node, until
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

PARENT = "00f067aa0ba902b7"
PUBLISH = {"amqp": "pub amqp t.x", "mqtt": "pub mqtt --qos 1 t/x", "nats": "pub nats t.x"}


def collector(stack):
    """Its address, and the list that its spans come to."""
    spans = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            request = ExportTraceServiceRequest.FromString(self.rfile.read(int(self.headers["Content-Length"])))
            spans.extend(span for of in request.resource_spans for scope in of.scope_spans for span in scope.spans)
            self.send_response_only(200)
            self.end_headers()

    server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    stack.callback(server.shutdown)
    return f"http://127.0.0.1:{server.server_port}/v1/traces", spans


def text(span, key):
    return next((one.value.string_value for one in span.attributes if one.key == key), None)


def scene_a_trace_goes_from_each_protocol_to_each(stack):
    endpoint, spans = collector(stack)
    node = Node(stack, f"--set=traces.endpoint={endpoint}")
    parents = [f"00-{number:032x}-{PARENT}-01" for number in (1, 2, 3)] + [f"00-{4:032x}-{PARENT}-00", "rubbish"]
    for protocol in PUBLISH:
        node.run(f"group declare {protocol} --bind t.*")
    for line, parent in zip(2 * list(PUBLISH.values()), parents):
        node.run(f"{line} body --header traceparent={parent}")
    for line in ("sub amqp amqp", "sub mqtt t/+ --share mqtt", "sub nats t.* --queue nats"):
        printed = node.run(f"{line} --count 5 --json")
        assert all(parent in printed for parent in parents), printed
    # A node that stops sends what it has.
    node.process.terminate()
    assert node.process.wait(PATIENCE_S) == 0
    found = sorted((span.trace_id[-1], span.name, text(span, "network.protocol.name")) for span in spans)
    wanted = [(number, "publish amq.topic", origin) for number, origin in enumerate(PUBLISH, 1)]
    wanted += [(number, f"deliver {protocol}", protocol) for number in (1, 2, 3) for protocol in PUBLISH]
    assert found == sorted(wanted), found
    assert {span.parent_span_id.hex() for span in spans} == {PARENT}
    assert {text(span, "messaging.braidmq.outcome") for span in spans if "deliver" in span.name} == {"accepted"}


def scene_a_rejection_is_an_error(stack):
    endpoint, spans = collector(stack)
    node = Node(stack, f"--set=traces.endpoint={endpoint}")
    node.run("group declare work")
    node.run(f"pub amqp --queue work x --header Traceparent=00-{1:032x}-{PARENT}-01")
    channel = node.channel()
    channel.basic_reject(channel.basic_get("work")[0].delivery_tag, requeue=False)
    until("two spans", lambda: len(spans) == 2)
    assert [(span.name, span.status.message) for span in spans] == [("publish amq.default", ""), ("deliver work", "rejected")]


def scene_a_collector_that_hangs_holds_no_message_up(stack):
    deaf = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
    node = Node(stack, f"--set=traces.endpoint=http://127.0.0.1:{deaf.getsockname()[1]}/v1/traces")
    node.run("group declare work")
    node.run(f"pub amqp --queue work x --count 20000 --header traceparent=00-{1:032x}-{PARENT}-01")
    assert node.ready("work") == 20_000
