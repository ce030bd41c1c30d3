#!/usr/bin/env python3
"""Tests watchdog.py with real processes."""

import contextlib
import io
import os
import pathlib
import signal
import subprocess
import sys
import unittest
import unittest.mock

import watchdog


def run(script, silence=300):
    return subprocess.run([sys.executable, watchdog.__file__, "1", "sh", "-c", script], capture_output=True, text=True,
                          env=os.environ | {"PENSTOCK_TEST_SILENCE": str(silence)}, check=False)


def is_running(process):
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    return False


class VirtualTime:
    """Stands for the clock and the pipe of a test, which writes one of the lines in each tick, and then exits."""

    def __init__(self, lines, tick):
        self.lines, self.tick, self.now, self.stdout = list(lines), tick, 0.0, self

    def fileno(self):
        return 0

    def poll(self):
        return None if self.lines else 0

    def select(self, pipes, *_):
        self.now += self.tick
        return [pipes if self.lines else []]

    def read(self, *_):
        return self.lines.pop(0)


def ends_in_time(lines, limit, load=0, tick=0.25):
    test = VirtualTime(lines, tick)
    patch = unittest.mock.patch
    with (patch("time.monotonic", lambda: test.now), patch("select.select", test.select), patch("os.read", test.read),
          patch("os.getloadavg", lambda: [load]), patch("os.sched_getaffinity", lambda _: {0, 1}),
          contextlib.redirect_stdout(io.TextIOWrapper(io.BytesIO()))):
        return watchdog.watch(test, limit)


class Watchdog(unittest.TestCase):
    def test_passes_on_the_output_and_the_status(self):
        ended = run("echo out; echo error >&2; exit 77")
        self.assertEqual((ended.returncode, ended.stdout), (77, "out\nerror\n"))

    def test_names_the_signal_that_has_ended_the_test(self):
        ended = run("kill -TERM $$")
        self.assertEqual(ended.returncode, 143)
        self.assertIn("signal 15", ended.stdout)

    def test_kills_a_test_that_hangs_with_its_children_and_its_daemons(self):
        ended = run("env -i setsid sleep 3600 & echo $!; (setsid sleep 3600 & echo $!); while sleep 0.1; do echo waiting; done", silence=2)
        self.assertEqual(ended.returncode, 1)
        self.assertIn("The test hangs", ended.stdout)
        while any(is_running(int(process)) for process in ended.stdout.split()[:2]):
            os.sched_yield()

    def test_does_not_wait_for_a_child_that_keeps_the_output_open(self):
        ended = run("sleep 3600 & echo $!")
        os.kill(int(ended.stdout), signal.SIGKILL)
        self.assertEqual(ended.returncode, 0)

    def test_other_output_is_no_progress(self):
        self.assertTrue(ends_in_time([b"waiting\n"] * 39, limit=10))
        self.assertFalse(ends_in_time([b"waiting\n"] * 40, limit=10))

    def test_a_test_that_makes_progress_may_run_for_any_time(self):
        for report in [b"[       OK ] A.B\n"], [b"[ PROGRESS ] seed 7\n"], [b"[ PROG", b"RESS ] seed 7\n"]:
            self.assertTrue(ends_in_time(([b"waiting\n"] * 35 + report) * 100, limit=10))

    def test_a_busy_machine_gets_more_time(self):
        self.assertTrue(ends_in_time([b"waiting\n"] * 319, limit=10, load=16))
        self.assertFalse(ends_in_time([b"waiting\n"] * 320, limit=10, load=16))

    def test_a_pause_of_the_machine_does_not_count(self):
        self.assertTrue(ends_in_time([b"waiting\n"] * 3, limit=10, tick=3600))


if __name__ == "__main__":
    unittest.main()
