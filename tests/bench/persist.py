"""Runs persist_bench, and prints its figures as tables in Markdown: persist.py PROGRAM FOLDER"""

import statistics
import subprocess
import sys
import tempfile
import time

RUNS = 7
SECONDS = 5


def output_of(*arguments: object) -> list[str]:
    return subprocess.check_output([sys.argv[1], *map(str, arguments)], text=True).split()


def print_throughput(keys: int) -> None:
    runs: dict[str, list[list[float]]] = {"plain": [], "persisted": []}
    for turn in range(RUNS):
        for mode in sorted(runs, reverse=turn % 2 == 1):
            with tempfile.TemporaryDirectory(dir=sys.argv[2]) as folder:
                runs[mode].append([float(word) for word in output_of(folder, keys, SECONDS, mode)])
    ratio = statistics.median(saved[0] / plain[0] for plain, saved in zip(runs["plain"], runs["persisted"], strict=True))
    speeds = [statistics.median(run[0] for run in each) / 1e6 for each in runs.values()]
    pauses = [statistics.median(run[1] for run in each) for each in runs.values()]
    longest = max(run[1] for run in runs["persisted"])
    print(f"| {keys:,} | {speeds[0]:.2f} | {speeds[1]:.2f} | {ratio:.2f} | {pauses[0]:.0f} | {pauses[1]:.0f} | {longest:.0f} |",
          flush=True)


def print_restart(keys: int) -> None:
    with tempfile.TemporaryDirectory(dir=sys.argv[2]) as folder:
        output_of(folder, keys, "fill")
        times = []
        for _ in range(RUNS):
            start = time.monotonic()
            result = output_of(folder, keys, "restart")
            times.append(time.monotonic() - start)
            if result != ["user-0", "2"]:
                sys.exit(f"wrong result after the restart: {result}")
    print(f"| {keys:,} | {statistics.median(times):.2f} | {statistics.median(times) / keys * 1e6:.2f} |", flush=True)


def print_bytes(users: int) -> None:
    written: dict[str, int] = {}
    for kind in "keys", "distinct", "collect", "quantile":
        with tempfile.TemporaryDirectory(dir=sys.argv[2]) as folder:
            written[kind] = int(output_of(folder, users, kind)[0])
        print(f"| {kind} | {written[kind] / 2**20:.0f} | {written[kind] / written['keys']:.2f} |", flush=True)


print("| keys | million elements/s | with persist() | ratio | longest pause in ms | with persist() | in any run |")
print("|---:|---:|---:|---:|---:|---:|---:|")
print_throughput(100_000)
print("\n| keys | seconds to the first result | µs for each key |\n|---:|---:|---:|")
for count in (100_000, 300_000, 1_000_000):
    print_restart(count)
print("\n| state | MiB in 50 snapshots | ratio |\n|---|---:|---:|")
print_bytes(1_000_000)
