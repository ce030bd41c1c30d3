"""Runs examples/shield.cpp once to its end and once with kills, and compares the results: shield_test.py PROGRAM"""

import csv
import math
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

ERROR = 0.02
COMMAND = [os.path.abspath(sys.argv[1]), str(ERROR)]


def finish(folder):
    done = subprocess.run(COMMAND, cwd=folder, stderr=subprocess.PIPE, text=True, timeout=180, check=False)
    assert done.returncode == 0, done.stderr
    with open(folder / "shield.csv") as file:
        rows = [(float(row["thickness"]), int(row["particles"]), int(row["passed"])) for row in csv.DictReader(file)]
    return sorted(rows), done.stderr


def stop_after(folder, results, how):
    output = folder / "shield.csv"
    with subprocess.Popen(COMMAND, cwd=folder) as program:
        while program.poll() is None and not (output.exists() and output.read_text().count("\n") > results):
            time.sleep(0.01)
        program.send_signal(how)


with tempfile.TemporaryDirectory() as calm, tempfile.TemporaryDirectory() as killed:
    calm, killed = pathlib.Path(calm), pathlib.Path(killed)
    expected, log = finish(calm)
    assert len(expected) == 12 and " read, 12 written, 0 failed, 0 late" in log, log
    for thickness, particles, passed in expected:
        assert math.sqrt(1 / passed - 1 / particles) < ERROR
        by_diffusion = 1.68 / (thickness / math.log(3) + 1.42)
        assert abs(passed / particles / by_diffusion - 1) < 0.2, (thickness, passed / particles, by_diffusion)

    again, log = finish(calm)
    assert again == expected and " 0 written" in log, log

    for results, how in (2, signal.SIGKILL), (5, signal.SIGINT), (9, signal.SIGKILL):
        stop_after(killed, results, how)
    assert finish(killed)[0] == expected
