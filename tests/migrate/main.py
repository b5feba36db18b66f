"""Plays the scenes. Where real brokers are named (scratch ones, on 127.0.0.1), only theirs are played."""
import argparse
import concurrent.futures
import contextlib
import sys
import traceback

import scenes_definitions
import scenes_load
import scenes_messages
import scenes_mosquitto
import scenes_nats
import scenes_report
from stage import Stage

KINDS = {
    "rabbitmq": (scenes_load, scenes_report, scenes_definitions, scenes_messages),
    "mosquitto": (scenes_mosquitto,),
    "nats": (scenes_nats,),
}
# Most of a scene is waiting for a source to be quiet.
SCENES_AT_ONCE = 5


def read_options():
    parser = argparse.ArgumentParser("run", description=__doc__)
    parser.add_argument("word", nargs="?", default="", help="only the scenes that have it in their names")
    parser.add_argument("--rabbitmq", type=int, nargs=2, metavar=("AMQP_PORT", "HTTP_PORT"))
    parser.add_argument("--mirrored", action="store_true", help="that is a cluster of 3.x: mirror its classic queues")
    parser.add_argument("--mosquitto", type=int, nargs=1, metavar="PORT")
    parser.add_argument("--nats", type=int, nargs=1, metavar="PORT")
    parser.add_argument("--messages", type=int, default=3000, help="the backlog of the scene under load")
    parser.add_argument("--retained", type=int, default=600, help="retained messages")
    return parser.parse_args()


def play(kind, scene, options):
    stage, title = None, f"{kind}: {scene.__name__.replace('_', ' ')}"
    with contextlib.ExitStack() as stack:
        try:
            figures = scene(stage := Stage(stack, kind, options))
        except Exception:
            said = stage.migrations[-1].said()[-1500:] if stage and stage.migrations else ""
            print(f"FAILED {title}\n{traceback.format_exc()}{said}", flush=True)
            return False
    print(f"ok {title}" + (f" ({figures})" if figures else ""), flush=True)
    return True


def main():
    options = read_options()
    real = [kind for kind in KINDS if getattr(options, kind)]
    scenes = [(kind, scene) for kind in real or KINDS for module in KINDS[kind] for scene in module.SCENES]
    scenes = [(kind, scene) for kind, scene in scenes if options.word in f"{kind} {scene.__name__}"]
    with concurrent.futures.ThreadPoolExecutor(1 if real else SCENES_AT_ONCE) as pool:
        passed = list(pool.map(lambda one: play(*one, options), scenes))
    print(f"{passed.count(True)} passed, {passed.count(False)} failed")
    return 0 if passed and all(passed) else 1


sys.exit(main())
