#!/usr/bin/env python3
"""Measures jobs from Kafka to Kafka beside a plain loop, on librdkafka's mock cluster.

    measure.py FOLDER [ROUNDS]

FOLDER has the programs kafka_broker, kafka_jobs and kafka_loop. kafka.sh builds them.
"""

import collections
import pathlib
import statistics
import subprocess
import sys
import tempfile
import uuid

JOBS = {"minutes": "a total for each key and minute", "each": "a result for each message"}
MODES = ["bare", "loop", "alone", "persist", "scatter"]
RUNS = [*((job, mode) for job in JOBS for mode in MODES), ("second", "alone"), ("day", "alone"), ("latency", "alone"), ("latency", "scatter")]


def measure(folder, rounds):
    """Returns the median of each run. The runs take turns."""
    figures = collections.defaultdict(list)
    with (
        subprocess.Popen([folder / "kafka_broker"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as broker,
        tempfile.TemporaryDirectory() as states,
    ):
        address = broker.stdout.readline().strip()
        for job, mode in RUNS * rounds:
            program = "kafka_loop" if mode in ("bare", "loop") else "kafka_jobs"
            command = [folder / program, address, uuid.uuid4().hex, job, mode]
            figures[job, mode].append(float(subprocess.check_output(command, cwd=states, timeout=60)))
    return {run: statistics.median(each) for run, each in figures.items()}


def main(folder, rounds="5"):
    median = measure(pathlib.Path(folder).resolve(), int(rounds))
    print("| CPU ns for each message | librdkafka alone | a plain loop | Penstock | with `persist()` and `exactly_once` | with two workers |")
    print("|---|--:|--:|--:|--:|--:|")
    for job, title in JOBS.items():
        print(f"| {title} | " + " | ".join(f"{round(median[job, mode], -1):,.0f}" for mode in MODES) + " |")
    print(f"\nAn open window keeps {median['day', 'alone'] - median['second', 'alone']:.1f} bytes for each message.")
    print(f"The median latency is {median['latency', 'alone']:.0f} µs, and {median['latency', 'scatter']:.0f} µs with workers.")


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
