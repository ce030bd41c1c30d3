#!/usr/bin/env python3
"""Compares windows in event time with other programs: compare.py PROGRAM FLINK_JARS FOLDER. See ../event_time.sh."""

import csv
import math
import os
import pathlib
import statistics
import subprocess
import sys

EVENTS, FEW, ROUNDS = 2_000_000, 1_000, 7
DUCKDB = """
import sys, duckdb
database = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
events = database.read_csv(sys.argv[1], header=True, auto_detect=False,
                           columns={"time": "BIGINT", "sensor": "VARCHAR", "reading": "DOUBLE"})
means = database.sql("SELECT time - time % 60000, sensor, count(*), avg(reading) FROM events GROUP BY 1, 2 ORDER BY 1, 2")
means.write_csv(sys.argv[2], header=False)
"""


def used_by(*command):
    """Returns the seconds of CPU time, and the peak memory in MiB."""
    process = subprocess.Popen(command)
    _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        sys.exit(f"failed: {command}")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def rows_of(path):
    files = sorted(path.iterdir()) if path.is_dir() else [path]
    return sorted((int(minute), sensor, int(count), float(mean))
                  for file in files for minute, sensor, count, mean in csv.reader(file.read_text().splitlines()))


def compare(programs, folder):
    seconds = {name: ([], []) for name in programs}
    for turn in range(ROUNDS):
        for name, command in programs.items():
            if name == "Flink" and turn > 0:  # a run takes most of a minute
                continue
            for size, times in zip(("few", "all"), seconds[name], strict=True):
                times.append(used_by(*command, folder / f"{size}.csv", folder / f"{name}.{size}")[0])
    rates = {name: (EVENTS - FEW) / (statistics.median(many) - statistics.median(few)) for name, (few, many) in seconds.items()}
    expected = rows_of(folder / "a plain loop.all")
    print("| | events per CPU second | Penstock's ratio |\n|---|---:|---:|")
    for name, rate in rates.items():
        rows = rows_of(folder / f"{name}.all")
        if not all(a[:3] == b[:3] and math.isclose(a[3], b[3], abs_tol=1e-5) for a, b in zip(rows, expected, strict=True)):
            sys.exit(f"{name} has other results")
        print(f"| {name} | {round(rate, -4):,.0f} | {rates['Penstock'] / rate:.2g} |")


def main():
    program, jars, folder = sys.argv[1], sys.argv[2], pathlib.Path(sys.argv[3])
    for size, count in ("few", FEW), ("all", EVENTS):
        used_by(program, "write", folder / size, str(count))
    print("| keys | CPU seconds | MiB |\n|---:|---:|---:|")
    for keys in 100_000, 300_000, 1_000_000:
        times, sizes = zip(*(used_by(program, "keys", str(keys), "-") for _ in range(3)), strict=True)
        print(f"| {keys:,} | {statistics.median(times):.2f} | {statistics.median(sizes):.0f} |")
    print()
    subprocess.run(["javac", "-proc:none", "-cp", f"{jars}/*", "-d", folder, pathlib.Path(__file__).with_name("Minutes.java")], check=True)
    compare({"Penstock": [program, "penstock"], "a plain loop": [program, "loop"], "DuckDB": [sys.executable, "-c", DUCKDB],
             "Flink": ["java", "-XX:+UseSerialGC", "--add-opens=java.base/java.util=ALL-UNNAMED", "-cp", f"{folder}:{jars}/*", "Minutes"]},
            folder)


if __name__ == "__main__":
    main()
