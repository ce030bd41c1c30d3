#!/usr/bin/env python3
"""Prints the results of tests/bench/measure.py as one table.

    report.py [--markdown] RESULT.json
"""

import argparse
import json
import statistics

# Label, measurement, field, unit, and whether more is better.
ROWS = [
    ("trivial tasks, map and gather", "tasks", "per_second", "tasks/s", True),
    ("submit to result, median", "latency", "p50_us", "us", False),
    ("submit to result, p99", "latency", "p99_us", "us", False),
    ("10,000 futures in the order of completion", "futures", "per_second", "futures/s", True),
    ("scatter.map.gather.sink", "stream", "per_second", "elements/s", True),
    ("the same with a branch", "branch", "per_second", "elements/s", True),
    ("scatter.accumulate.gather.sink", "accumulate", "per_second", "elements/s", True),
    ("chains of six tasks that pass 1 MiB on", "chain", "per_second", "chains/s", True),
    ("64 MiB to a worker and back", "bytes", "gib_per_second", "GiB/s", True),
    ("local map.filter.accumulate.sink", "local", "per_second", "elements/s", True),
]
# Compared with the same function in the thread that emits.
SHORT_ROWS = [("a function of 1 us, on two workers", "workers")]
CORE_ROWS = [("scheduler core alone, 2 workers", "workers_2"),
             ("scheduler core alone, 10,000 workers", "workers_10000")]
HEADER = ("", "unit", "Penstock", "min .. max", "dask, streamz", "Ray", "ratio")


def number(value):
    if value >= 1000:
        return "{:,.0f}".format(value)
    return "{:.3g}".format(value) if value < 10 else "{:.1f}".format(value)


def median_and_spread(values):
    return number(statistics.median(values)), "%s .. %s" % (number(min(values)), number(max(values)))


def ratio(mine, theirs, more_is_better):
    """How many times better Penstock is than the best peer, by the medians."""
    mine, theirs = statistics.median(mine), [statistics.median(values) for values in theirs]
    times = mine / max(theirs) if more_is_better else min(theirs) / mine
    return number(times) + " x"


def rows_of(result):
    for label, name, field, unit, more_is_better in ROWS:
        runs = {who: [run[field] for run in found] for who, found in result["runs"][name].items()}
        mine = runs.pop("penstock")
        shown = [number(statistics.median(runs[who])) if who in runs else "" for who in ("dask", "ray")]
        yield (label, unit, *median_and_spread(mine), *shown, ratio(mine, runs.values(), more_is_better))
    for label, field in SHORT_ROWS:
        runs = result.get("own", {}).get("short", [])
        if runs:
            mine, here = [run[field] for run in runs], [run["local"] for run in runs]
            yield (label + "; ratio to map() in the emitting thread", "elements/s", *median_and_spread(mine), "", "",
                   ratio(mine, [here], True))
    for label, field in CORE_ROWS:
        values = [run[field] for run in result["core"] if field in run]
        if values:
            yield (label, "ns/task", *median_and_spread(values), "", "", "")


def plain(rows):
    widths = [max(len(row[i]) for row in rows) for i in range(len(rows[0]))]
    lines = []
    for row in rows:
        cells = [cell.ljust(width) if i in (0, 1, len(row) - 1) else cell.rjust(width)
                 for i, (cell, width) in enumerate(zip(row, widths))]
        lines.append("  ".join(cells).rstrip())
    lines.insert(1, "-" * max(map(len, lines)))
    return "\n".join(lines)


def markdown(rows):
    alignment = ["---", "---"] + ["---:"] * (len(rows[0]) - 3) + ["---"]
    lines = ["| " + " | ".join(row) + " |" for row in rows]
    lines.insert(1, "|" + "|".join(alignment) + "|")
    return "\n".join(lines)


def conditions(result):
    machine, versions = result["machine"], result["versions"]
    mine, peers, packages = versions["penstock"], versions["peers"], versions["packages"]
    return [
        "{}, {} cores, {} GiB, {}; load {:.1f} before, {:.1f} after; {}".format(
            machine["cpu"], machine["cores"], machine["memory_gib"], machine["system"],
            machine["load_before"], machine["load_after"], result["time"]),
        "Penstock {} ({}), {}, {}; {}".format(
            mine["penstock"], mine["commit"] or "no commit", mine["compiler"], mine["build"],
            ", ".join(" ".join(item) for item in packages.items())),
        "Python {}, distributed {}, streamz {}, Ray {}".format(
            *(peers[key] for key in ("python", "distributed", "streamz", "ray"))),
        "Two worker processes of one thread each. Medians of {} repetitions, in turns. The ratio says how many times "
        "better Penstock is than the best peer.".format(result["repetitions"]),
        "Peers got fewer tasks where they would have taken minutes. GiB/s counts both directions; Penstock and dask "
        "only store the bytes, Ray runs a task on them.",
    ]


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--markdown", action="store_true")
    parser.add_argument("result", help="a file that measure.py wrote")
    options = parser.parse_args()
    with open(options.result) as file:
        result = json.load(file)
    rows = [HEADER, *rows_of(result)]
    print(markdown(rows) if options.markdown else plain(rows))
    print()
    for line in conditions(result):
        print(("- " if options.markdown else "") + line)


if __name__ == "__main__":
    main()
