#!/usr/bin/env python3
"""measure.py PROGRAMS FOLDER [jobs] [queries]: prints the tables of tests/bench/nexmark.sh. FOLDER gets the events.

measure.py PROGRAMS --check compares the queries with answers.json, which answers.py has made for CHECKED_EVENTS at CHECKED_RATE.
"""
import json
import pathlib
import statistics
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
SEED, RATE = 1, 10_000
CHECKED_EVENTS, CHECKED_RATE = 20_000, 200
LOOPS = {"q0", "q5", "q9", "q9-process", "q11", "q18"}


def output(*command):
    return subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, text=True, check=True).stdout


def events_in(programs, folder, form, events):
    place = folder / f"{form}-{events}"
    if not place.exists():
        place.mkdir()
        output(programs / "nexmark_gen", form, events, SEED, RATE, place)
    return place


def run_query(program, name, events, answer, rate=RATE, *state):
    """Returns the CPU seconds and the MiB."""
    rows, total, seconds, mib = output(program, name, events, SEED, rate, *state).split()
    if [int(rows), int(total)] != answer[:2]:
        sys.exit(f"{name} has {rows} rows with the sum {total}, but DuckDB has {answer[:2]}")
    return float(seconds), int(mib)


def check(programs):
    answers = json.loads((HERE / "answers.json").read_text())
    for name, answer in answers.items():
        with tempfile.TemporaryDirectory() as folder:
            for state in [], [f"{folder}/state.db", 20]:
                run_query(programs / "nexmark_queries", name, CHECKED_EVENTS, answer, CHECKED_RATE, *state)
    print(f"{len(answers)} queries have DuckDB's answers, with and without persist()")


def queries(programs, folder, few=1_000_000, many=10_000_000):
    answers = {events: json.loads(output(sys.executable, HERE / "answers.py", events_in(programs, folder, "csv", events)))
               for events in (few, many)}
    print("| query | million events per CPU second | cost of an event at ten times the events | MiB | against the loop |")
    print("|---|---:|---:|---:|---:|")
    for name in json.loads((HERE / "answers.json").read_text()):
        rounds = []
        for _ in range(3):
            short, _ = run_query(programs / "nexmark_queries", name, few, answers[few][name])
            long, mib = run_query(programs / "nexmark_queries", name, many, answers[many][name])
            loop = run_query(programs / "nexmark_loops", name.split("-")[0], many, answers[many][name])[0] if name in LOOPS else 0
            rounds.append((many / long / 1e6, long / many / (short / few), mib, loop / long))
        speed, growth, mib, ratio = map(statistics.median, zip(*rounds, strict=True))
        print(f"| {name} | {speed:.1f} | {growth:.2f} | {mib} | {f'{ratio:.2f}' if ratio else '–'} |", flush=True)


def jobs(programs, folder, events=1_500_000, turns=5):
    print("| job | local, ns per bid | wall time: local / two workers | local CPU time / busiest thread of the client |")
    print("|---|---:|---:|---:|")
    for way, form in ("window", "jsonl"), ("window", "csv"), ("mean", "jsonl"), ("session", "jsonl"), ("keyed", "jsonl"):
        path = events_in(programs, folder, form, events) / f"bid.{form}"
        rounds = []
        for _ in range(turns):
            wall, cpu, _, _ = map(float, output(programs / "nexmark_job", f"local-{way}", path).split())
            expected = pathlib.Path(f"{path}.out").read_bytes()
            with_workers, _, thread, _ = map(float, output(programs / "nexmark_job", f"workers-{way}", path).split())
            if pathlib.Path(f"{path}.out").read_bytes() != expected:
                sys.exit(f"{way} gives other rows with workers")
            rounds.append((cpu * 1e9 / (events * 46 / 50), wall / with_workers, cpu / thread))
        local, gain, bound = map(statistics.median, zip(*rounds, strict=True))
        print(f"| {way}, {form} | {local:.0f} | {gain:.2f} | {bound:.1f} |", flush=True)


def main():
    programs = pathlib.Path(sys.argv[1])
    if sys.argv[2] == "--check":
        return check(programs)
    for table in sys.argv[3:] or ["jobs", "queries"]:
        {"jobs": jobs, "queries": queries}[table](programs, pathlib.Path(sys.argv[2]))
        print()


if __name__ == "__main__":
    main()
