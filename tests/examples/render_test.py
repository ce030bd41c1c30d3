#!/usr/bin/env python3
"""Compares the renderer on workers with the serial one: render_test.py BEFORE AFTER SCHEDULER WORKER"""

import difflib
import os
import pathlib
import re
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "integration"))
from cluster_test import wait_until

ROOT = pathlib.Path(__file__).resolve().parents[2]


def check_guide():
    """The guide must show all changes of the program."""
    def code_of(name):
        text = (ROOT / "examples/render" / name).read_text()
        return text[text.index("#include"):].splitlines()

    changes = [line[0] + line[2:] for line in difflib.ndiff(code_of("before.cpp"), code_of("after.cpp")) if line[0] in "+-"]
    block = re.search(r"```diff\n(.*?)```", (ROOT / "docs/do/existing-programs.md").read_text(), re.S)[1]
    assert sorted(changes) == sorted(line for line in block.splitlines() if line.startswith(("+", "-"))), changes


def render(program, **variables):
    # The settings differ from their defaults, and the path of the palette is relative.
    return subprocess.check_output([program, "120", "16", "palette.txt"], cwd=ROOT / "examples/render",
                                   env=os.environ | variables, timeout=120)


def render_on_cluster(program, scheduler, worker, folder):
    """The worker has several threads, and runs in another folder than the program."""
    log, processes = folder / "scheduler.log", []
    try:
        with log.open("w") as errors:
            processes.append(subprocess.Popen([scheduler, "--port", "0", "--no-dashboard"], stderr=errors))
        address = re.compile(r"clients and workers: (\S+:\d+)\s")
        wait_until(lambda: address.search(log.read_text()), "the scheduler's address")
        found = address.search(log.read_text())[1]
        processes.append(subprocess.Popen([worker, "--scheduler", found, "--app", program, "--threads", "3"], cwd=folder))
        return render(program, PENSTOCK_SCHEDULER=found)
    finally:
        for process in reversed(processes):
            process.terminate()
            process.wait(timeout=60)


def main(before, after, scheduler, worker):
    check_guide()
    expected = render(before)
    header = b"P6 120 120 255\n"
    assert expected.startswith(header) and len(expected) == len(header) + 3 * 120 * 120, expected[:20]
    assert len(set(expected[len(header):])) > 20, "the image has no soft shadows, so it would hide wrong random numbers"
    assert render(after) == expected, "local workers have rendered another image"
    with tempfile.TemporaryDirectory() as folder:
        assert render_on_cluster(after, scheduler, worker, pathlib.Path(folder)) == expected, \
            "the cluster has rendered another image"


if __name__ == "__main__":
    main(*(os.path.abspath(path) for path in sys.argv[1:]))
