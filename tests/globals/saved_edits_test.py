#!/usr/bin/env python3
"""Usage: saved_edits_test.py PROGRAM...

Runs the builds of edited.cpp one after the other, on one result file. No result may be stale, and an edit that the saved
function cannot reach must keep the results.
"""
import pathlib
import platform
import subprocess
import sys
import tempfile

original, unrelated, *changed = sys.argv[1:]

with tempfile.TemporaryDirectory() as folder:
    def tasks_of(program, temperature=1, offset=0):
        ran = pathlib.Path(folder) / "ran"
        ran.write_text("")
        done = subprocess.run([program, str(temperature), str(offset)], cwd=folder, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        saved, serial = done.stdout.split()
        assert saved == serial, f"{program} has a stale result: {saved} instead of {serial}"
        return len(ran.read_text().split())

    assert [tasks_of(original), tasks_of(original)] == [8, 0]
    assert tasks_of(unrelated) == (0 if platform.machine() == "x86_64" else 8)
    assert [tasks_of(program) for program in changed] == [8] * len(changed)
    assert [tasks_of(original, temperature=2), tasks_of(original, offset=2), tasks_of(original)] == [8, 8, 0]
    reset = subprocess.run([original, "1", "0", "reset"], cwd=folder, capture_output=True, text=True, check=True)
    assert reset.stdout.split() == ["7", "5", "0"], reset.stdout
