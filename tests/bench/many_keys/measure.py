"""Runs jobs with many keys in Penstock, DuckDB and Polars in turns, and prints a table in Markdown.

Times are CPU time, and each figure is the median of all rounds. The peers have one thread.
  local, DuckDB, Polars  nanoseconds for each row
  speed        the better peer's time / the local one: above 1, Penstock is ahead
  local bytes  the peak memory for each key
  persist      the time with persist() / the local one. That run lacks the last of 41 files, and takes two snapshots
  bytes, file  the peak memory of that run, and the size of its state file, for each key
  pause        the longest time of that run in which the stream took no input, in milliseconds
  again        the time of a second run, which finds the last file / the better peer's time for all files

Each answer must equal DuckDB's. Otherwise the exit status is 1.
"""
import argparse
import collections
import contextlib
import json
import os
import shutil
import statistics
import string
import subprocess
import sys
import tempfile
import time
from pathlib import Path

os.environ["POLARS_MAX_THREADS"] = "1"
import duckdb
import polars as pl
from jobs import JOBS, MACROS, table

FILES = 41
COLUMNS = {"local": ",.0f", "DuckDB": ",.0f", "Polars": ",.0f", "speed": ".2f", "local bytes": ".0f", "persist": ".2f",
           "bytes": ".0f", "file": ".0f", "pause": ",.0f", "again": ".2f"}


def connect(**config):
    db = duckdb.connect(config=config)
    db.execute(f"set enable_progress_bar = false; {MACROS}")
    return db


def make_data(recipe, keys):
    """Writes the input into the current folder."""
    rows = keys * recipe["rows"]
    with connect() as db:
        for folder, parts in recipe["folders"].items():
            order, columns = (string.Template(parts[name]).substitute(rows=rows, files=FILES) for name in ("order", "columns"))
            db.execute(f"""create or replace table numbers as
                           select row_number() over (order by {order}) - 1 i, n // {recipe['rows']} k
                           from range({rows}) counted(n) order by i""")
            os.mkdir(folder)
            for file in range(FILES):
                first, end = (-(-rows * bound // FILES) for bound in (file, file + 1))
                db.execute(f"""copy (select {columns} from numbers where i >= {first} and i < {end} order by i)
                               to '{folder}/{file:02}.csv'""")


def state_files():
    return list(Path().glob("state.db*"))


def run_peer(peer, name):
    """Runs in a process of its own, so that it gets new memory from the system, as Penstock does."""
    db = connect(threads=1)
    begin = time.process_time()
    if peer == "duckdb":
        db.execute(f"copy ({JOBS[name][peer]}) to 'out.csv'")
    else:
        JOBS[name][peer]().sink_csv("out.csv", engine="streaming")
    print(json.dumps({"cpu": time.process_time() - begin}))


class Job:
    """Runs one job in the current folder. `samples` has the figures of all rounds by the way to run it, and by their names."""

    def __init__(self, name, program, keys):
        self.name, self.program, self.keys, self.recipe = name, program, keys, JOBS[name]
        self.rows = keys * self.recipe["rows"] * len(self.recipe["folders"])
        self.samples = collections.defaultdict(list)
        self.right = None

    def note(self, way, figures):
        for name, value in figures.items():
            self.samples[way, name].append(value)

    def run(self, way, *command):
        done = subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=3600, check=False)
        if done.returncode:
            sys.exit(f"{self.name} {way} has failed with the status {done.returncode}")
        self.note(way, json.loads(done.stdout))

    def check(self, way):
        """Compares the output with the first one, whatever the order of the rows is. Then removes it, and the state."""
        columns = {f"c{i}": kind for i, kind in enumerate(self.recipe["output"])}
        with connect() as db:
            answer = db.execute(f"select count(*), sum(hash({', '.join(columns)})) from {table(columns, 'out.csv')}").fetchone()
        self.right = self.right or answer
        if answer != self.right or answer[0] != self.keys:
            sys.exit(f"{self.name} {way} has a wrong answer, with {answer[0]:,} rows")
        self.clean()

    def clean(self):
        for path in [Path("out.csv"), *state_files()]:
            path.unlink(missing_ok=True)

    def run_round(self):
        self.clean()
        for peer in ("duckdb", "polars"):
            self.run(peer, sys.executable, "-B", __file__, "--peer", peer, self.name)
            self.check(peer)
        self.run("local", self.program, self.name)
        self.check("local")
        last = max(Path("in").iterdir())
        last.rename("last")
        try:
            self.run("persist", self.program, self.name, "persist", str(self.rows // 2))
        finally:
            Path("last").rename(last)
        self.note("persist", {"file": sum(path.stat().st_size for path in state_files())})
        self.run("again", self.program, self.name, "persist")
        self.check("again")

    def medians(self):
        return {key: statistics.median(values) for key, values in self.samples.items()}

    def figures(self):
        median = self.medians()
        local, by_duckdb, by_polars = (median[way, "cpu"] for way in ("local", "duckdb", "polars"))
        peer = min(by_duckdb, by_polars)
        return {"local": local * 1e9 / self.rows, "DuckDB": by_duckdb * 1e9 / self.rows, "Polars": by_polars * 1e9 / self.rows,
                "speed": peer / local, "local bytes": median["local", "bytes"] / self.keys,
                "persist": median["persist", "cpu"] / local, "bytes": median["persist", "bytes"] / self.keys,
                "file": median["persist", "file"] / self.keys, "pause": median["persist", "pause"] * 1e3,
                "again": median["again", "cpu"] / peer}


def measure(name, options):
    folder = Path(options.keep, f"{name}-{options.keys}")
    # The file `last` remains if a measurement was killed while the input lacked it.
    if not (folder / "made").exists() or (folder / "last").exists():
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        with contextlib.chdir(folder):
            make_data(JOBS[name], options.keys)
        (folder / "made").touch()
    job = Job(name, options.program, options.keys)
    with contextlib.chdir(folder):
        for _ in range(options.rounds):
            job.run_round()
    return job.figures()


def show(*cells):
    print("| " + " | ".join(cells) + " |", flush=True)


def main(temporary):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("program", type=os.path.abspath, help="many_keys_bench")
    parser.add_argument("names", nargs="*", default=list(JOBS), help=f"{', '.join(JOBS)}; default: all")
    parser.add_argument("--keys", type=int, default=1_000_000, help="default: 1000000")
    parser.add_argument("--rounds", type=int, default=3, help="default: 3")
    parser.add_argument("--keep", default=temporary, metavar="FOLDER", help="keeps the data in FOLDER for the next run")
    options = parser.parse_intermixed_args()
    if options.rounds < 1 or options.keys < FILES or not set(options.names) <= set(JOBS):
        parser.error(f"--rounds must be positive, --keys must be at least {FILES}, and the jobs are {', '.join(JOBS)}")
    print(f"DuckDB {duckdb.__version__}, Polars {pl.__version__}, keys: {options.keys:,}, rounds: {options.rounds}\n")
    show("job", *COLUMNS)
    print("|---|" + "---:|" * len(COLUMNS))
    rows = []
    for name in options.names:
        rows.append(measure(name, options))
        show(name, *(format(rows[-1][column], form) for column, form in COLUMNS.items()))
    # A short job may have no pause at all, and a geometric mean needs positive figures.
    means = {column: statistics.geometric_mean(max(row[column], 1e-9) for row in rows) for column in COLUMNS}
    show("geometric mean", *(format(means[column], form) for column, form in COLUMNS.items()))


if __name__ == "__main__":
    if sys.argv[1:2] == ["--peer"]:
        run_peer(*sys.argv[2:])
    else:
        with tempfile.TemporaryDirectory() as scratch:
            main(scratch)
