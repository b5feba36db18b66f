"""Runs the scenes of this folder, a few at a time: most of them wait."""
import concurrent.futures
import contextlib
import sys
import traceback

import commands
import faults
import traces

AT_ONCE = 3


def passes(scene):
    try:
        with contextlib.ExitStack() as stack:
            scene(stack)
    except Exception:  # a scene may fail in any way; it is shown and counted
        print(f"FAIL {scene.__name__}\n{traceback.format_exc()}", flush=True)
        return False
    print(f"ok   {scene.__name__}", flush=True)
    return True


scenes = [
    scene for module in (faults, commands, traces) for name, scene in vars(module).items()
    if name.startswith("scene_") and all(word in name for word in sys.argv[1:])
]
with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
    passed = sum(pool.map(passes, scenes))
print(f"{passed} passed, {len(scenes) - passed} failed")
sys.exit(passed < len(scenes) or not scenes)
