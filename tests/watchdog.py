#!/usr/bin/env python3
"""Runs a test, and fails it if it hangs: watchdog.py SLOWDOWN PROGRAM [ARGUMENT...]

A test hangs if it reports no progress for PENSTOCK_TEST_SILENCE seconds (default: 300), multiplied by SLOWDOWN. The end of a
GoogleTest case is progress, and so is a line of support/progress.hpp. Other output is not, because a process that waits
forever may log that again and again. While the machine has more work than cores, the seconds pass more slowly.
"""

import contextlib
import os
import pathlib
import re
import select
import signal
import subprocess
import sys
import time

PROGRESS = re.compile(rb"\[(       OK |  FAILED  |  SKIPPED | PROGRESS )\]")
LEAST_SHARE = 1 / 16
TICK = 0.2  # seconds between two looks at the test


def share_of_a_core():
    """Returns the share that a process gets if it wants a whole core. In a container, the load may be that of a large host."""
    cores = len(os.sched_getaffinity(0))
    return max(cores / max(cores, os.getloadavg()[0]), LEAST_SHARE)


def processes_of(test, mark):
    """Returns the test and its descendants. Those whose parent has exited still have the mark in their environment."""
    found, children = [test.pid], {}
    for folder in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            children.setdefault(int((folder / "stat").read_bytes().rpartition(b")")[2].split()[1]), []).append(int(folder.name))
            if mark.encode() in (folder / "environ").read_bytes():
                found.append(int(folder.name))
    for process in found:
        found.extend(children.pop(process, []))
    return sorted(set(found))


def watch(test, limit):
    """Passes the test's output on. Returns True when the test has exited, and False if it hangs."""
    pipes, tail, silence, before = [test.stdout.fileno()], b"", 0.0, time.monotonic()
    while silence < limit:
        has_exited = test.poll() is not None
        if select.select(pipes, [], [], 0 if has_exited else TICK if pipes else 0.005)[0]:
            output = os.read(pipes[0], 1 << 16)
            sys.stdout.buffer.write(output)
            sys.stdout.buffer.flush()
            if not output:
                pipes = []
            if PROGRESS.search(tail + output):
                silence = 0.0
            tail = (tail + output)[-11:]  # the beginning of a report that the next read completes
        elif has_exited:
            return True
        now = time.monotonic()
        # A longer gap is a pause of this process, as on a suspended laptop, and the test has probably not run either.
        silence += min(now - before, 2 * TICK) * share_of_a_core()
        before = now
    return False


def main():
    limit = float(os.environ.pop("PENSTOCK_TEST_SILENCE", "300")) * float(sys.argv[1])
    signal.signal(signal.SIGINT, lambda *_: None)  # Ctrl-C reaches the test too, which may have to clean up
    mark = os.urandom(16).hex()
    with subprocess.Popen(sys.argv[2:], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          env=os.environ | {"WATCHDOG_MARK": mark}) as test:
        if not watch(test, limit):
            print(f"\nThe test hangs: it has reported no progress for {limit:g} s. These processes are killed:")
            for process in processes_of(test, mark):
                with contextlib.suppress(OSError):
                    print(process, pathlib.Path(f"/proc/{process}/cmdline").read_bytes().replace(b"\0", b" "))
                    os.kill(process, signal.SIGKILL)
            return 1
    if test.returncode < 0:
        print(f"\nThe test was ended by signal {-test.returncode}: {signal.strsignal(-test.returncode)}")
        return 128 - test.returncode
    return test.returncode


if __name__ == "__main__":
    sys.exit(main())
