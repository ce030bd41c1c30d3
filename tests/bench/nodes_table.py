#!/usr/bin/python3
"""Prints what each node costs, and writes the main rows into their section of a Markdown page.

    nodes_table.py --build FOLDER [--quick] FILE

FOLDER is the release build. The other sections of FILE stay as they are. If FILE lacks the section, it is appended.
Figures are medians of the repetitions, which are taken in random order.
"""

import argparse
import json
import os
import pathlib
import re
import resource
import shlex
import statistics
import subprocess
import sys

import measure

TITLE = "## What each node costs"
HEAD = TITLE + """

- Command: `tests/bench/nodes.sh`, which rewrites this section and prints the costs of all other nodes
- Machine: {cpu}, {cores} cores, {compiler}

The table shows the time and the heap allocations for one element of type `long`. Some rows have a target, which is the
most that the project accepts. The figures are medians of {repetitions} repetitions, in random order.

Each figure is for a whole pipeline: a source, the node, and a sink that counts. To get the cost of the node alone,
subtract the row `sink`, or `from_iterable` on a loop."""

# The first part of a benchmark's name, and the title of its table.
GROUPS = [
    ("emit", "Emitted on the caller's thread, without a loop"),
    ("chain", "Chains of maps"),
    ("branch", "Branches (one emit() into all of them)"),
    ("policy", "Error policies of map"),
    ("join", "Joins (half of the elements from each input)"),
    ("window", "window(n)"),
    ("keyed_window", "window(n).by(key), 100 keys"),
    ("time_window", "window(interval) with n elements, on a virtual loop with 1000 elements per millisecond"),
    ("sink", "Sinks that store or write"),
    ("virtual_time", "Timing nodes, on a virtual loop with 1000 elements per millisecond"),
    ("loop", "On an asio::io_context, with elements from its own thread"),
    ("thread", "From a thread other than the loop's"),
]

# The benchmarks on the page, and their labels.
MAIN_ROWS = {
    "emit/sink": "`sink`",
    "emit/map.filter.accumulate": "`map.filter.accumulate`",
    "emit/keyed_accumulate of 100 keys": "`keyed_accumulate` with 100 keys",
    "emit/unique with maxsize": "`unique` with `maxsize`",
    "emit/partition(8)": "`partition(8)`",
    "join/zip": "`zip`",
    "window/mean/n:1000": "`window(1000).mean`",
    "policy/skip; every element fails": "a `map` that fails and skips",
    "loop/from_iterable": "`from_iterable` on a loop",
    "loop/buffer(1024)": "`buffer(1024)` on a loop",
    "loop/map_async(16)": "`map_async(16)` on a loop",
    "virtual_time/timed_window(1 ms)": "`timed_window` of 1,000 elements on a virtual loop",
    "thread/emit": "`emit()` from another thread",
    "thread/async_emit, batches of 1000": "`async_emit()` from another thread, 1,000 at a time",
}
COLUMNS = ["| | ns | allocations | target |", "|---|---:|---:|---|"]

# Targets of benchmarks: the text, and the largest number of nanoseconds and of allocations. None is unlimited.
TARGETS = {
    "emit/map.filter.accumulate": ("no allocation", None, 0),
    "loop/buffer(1024)": ("60 ns for the hop", 60, None),
    "virtual_time/timed_window(1 ms)": ("30 ns", 30, None),
    "thread/async_emit, batches of 1000": ("500 ns (2 million a second)", 500, None),
    "thread/emit": ("5 us (200,000 a second)", 5000, None),
}
SLOPE_TARGET = ("no allocation", None, 0)


def run(binary, quick):
    repetitions, min_time = (2, 0.02) if quick else (5, 0.1)
    output = measure.output_of([
        binary, "--benchmark_format=json", "--benchmark_repetitions=%d" % repetitions,
        "--benchmark_min_time=%g" % min_time, "--benchmark_enable_random_interleaving=true",
    ], timeout_s=1800)
    return json.loads(output)["benchmarks"], repetitions


def medians(benchmarks):
    """Returns a dict of benchmark name -> (nanoseconds, allocations) per element, in the order of the benchmarks."""
    values = {}
    for one in benchmarks:
        if one["run_type"] == "aggregate":
            continue
        name = re.sub(r"/(real_time|iterations:\d+)", "", one["run_name"])
        values.setdefault((one["family_index"], one["per_family_instance_index"], name), []).append(
            (1e9 / one["items_per_second"], one["allocs"]))
    return {
        key[-1]: tuple(statistics.median(column) for column in zip(*runs))
        for key, runs in sorted(values.items())
    }


def slope(figures):
    """Returns the cost of each further map, from the chains of 1 and of 8 maps."""
    ends = [figures["chain/maps:%d" % count] for count in (1, 8)]
    return tuple((last - first) / 7 for first, last in zip(*ends))


def nanoseconds(value):
    return "{:,.0f}".format(value) if value >= 100 else "{:.1f}".format(value)


def allocations(value):
    return "0" if value < 0.0005 else "{:.3f}".format(value) if value < 0.1 else "{:.1f}".format(value)


def meets(figures, target):
    _, most_ns, most_allocations = target
    few = most_allocations is None or figures[1] < most_allocations + 0.0005
    return few and (most_ns is None or figures[0] <= most_ns)


def row(name, figures, target):
    text = target[0] if target else ""
    return "| %s | %s | %s | %s |" % (name, nanoseconds(figures[0]), allocations(figures[1]), text)


def table(group, figures):
    lines = list(COLUMNS)
    for name, value in figures.items():
        first, _, rest = name.partition("/")
        if first == group:
            lines.append(row(rest.replace(":", " = "), value, TARGETS.get(name)))
    if group == "chain":
        lines.append(row("one more map", slope(figures), SLOPE_TARGET))
    return lines


def check_complete(figures):
    known = {group for group, _ in GROUPS}
    lost = [name for name in figures if name.partition("/")[0] not in known]
    lost += [name for name in (*TARGETS, *MAIN_ROWS) if name not in figures]
    if lost:
        raise SystemExit("benchmarks without a group, or targets without a benchmark: " + ", ".join(lost)
                         + ". Correct GROUPS, TARGETS and MAIN_ROWS in nodes_table.py")


def compile_command(build):
    """Returns the arguments and the folder of the command that compiles the program with twenty nodes."""
    with open(os.path.join(build, "compile_commands.json")) as file:
        command = next(one for one in json.load(file) if one["file"].endswith("tests/bench/twenty_nodes.cpp"))
    arguments = shlex.split(command["command"])
    if arguments[0].endswith("ccache"):
        arguments = arguments[1:]
    arguments[arguments.index("-o") + 1] = "/dev/null"
    return arguments, command["directory"]


def compiler(build):
    """Returns the name and the version of the build's compiler, such as "g++ 12.2.0"."""
    version = measure.output_of([compile_command(build)[0][0], "--version"])
    return ("clang " if "clang" in version else "g++ ") + re.search(r"\d+\.\d+\.\d+", version)[0]


def idle(build, quick, missed):
    """Returns the lines about the CPU time and memory of idle streams. Adds missed targets to `missed`."""
    arguments = ["10000", "1"] if quick else ["100000", "5"]
    output = measure.output_of([os.path.join(build, "tests/bench/idle_bench"), *arguments], timeout_s=600)
    print(output)
    streams = [json.loads(line) for line in output.splitlines()]
    missed += ["idle " + one["idle"] for one in streams if one["cpu_percent_of_a_core"] >= 1]
    return ["", "{:,} idle streams with a source, a timing node and a sink need {:.3f} % of a core, and up to {:,.0f} bytes each."
            .format(int(arguments[0]), *(max(one[key] for one in streams) for key in ("cpu_percent_of_a_core", "bytes_each"))),
            "The target is 1 % of a core."]


def compile_time(build, quick):
    """Returns the lines about the time to compile a program with twenty nodes."""
    arguments, folder = compile_command(build)
    seconds = []
    for _ in range(1 if quick else 5):
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run(arguments, cwd=folder, check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        seconds.append(after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime)
    took = statistics.median(seconds)
    return ["", "A program with twenty different nodes (`tests/bench/twenty_nodes.cpp`) compiles in {:.1f} s of processor "
            "time,".format(took),
            "with optimisation and without a precompiled header."]


def section(figures, repetitions, compiler_name, rest):
    lines = [HEAD.format(**measure.machine(), compiler=compiler_name, repetitions=repetitions)]
    lines += ["", *COLUMNS, *(row(label, figures[name], TARGETS.get(name)) for name, label in MAIN_ROWS.items()),
              row("one more `map` in a chain", slope(figures), SLOPE_TARGET)]
    return "\n".join(lines + rest) + "\n"


def with_section(page, text):
    """Returns the page with `text` instead of the section TITLE, or at its end if it has no such section."""
    found = re.search(r"^%s\n.*?(?=\n## |\Z)" % re.escape(TITLE), page, re.M | re.S)
    if found:
        return page[:found.start()] + text + page[found.end():]
    return page + "\n" + text if page else text


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", required=True, help="the folder of the release build")
    parser.add_argument("--quick", action="store_true", help="2 short repetitions instead of 5")
    parser.add_argument("file", help="where to write")
    options = parser.parse_args()
    benchmarks, repetitions = run(os.path.join(options.build, "tests/bench/nodes_bench"), options.quick)
    figures = medians(benchmarks)
    check_complete(figures)
    for group, title in GROUPS:
        print("### " + title, "", *table(group, figures), "", sep="\n")
    missed = [name for name, target in TARGETS.items() if not meets(figures[name], target)]
    if not meets(slope(figures), SLOPE_TARGET):
        missed.append("one more map")
    rest = idle(options.build, options.quick, missed) + compile_time(options.build, options.quick)
    if missed:
        rest += ["", "Missed targets: " + "; ".join(missed) + "."]
    text = section(figures, repetitions, compiler(options.build), rest)
    page = pathlib.Path(options.file)
    page.write_text(with_section(page.read_text() if page.exists() else "", text))
    if missed:
        print("missed targets: " + "; ".join(missed), file=sys.stderr)


if __name__ == "__main__":
    main()
