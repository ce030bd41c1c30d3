"""Runs well-known jobs with Penstock, DuckDB and Polars in turns, and prints two tables in Markdown.

Each figure is the median of all rounds. The peers have one thread.
  local, DuckDB, Polars  CPU nanoseconds for each row
  ratio    the better peer's CPU time / the local one: above 1, Penstock is ahead
  bound    the local CPU time / that of the client's busiest thread with workers: no number of cores gains more
  CPU      the CPU time of the client and two workers, with the start of these / the local one
  wall     the local wall time / that with two running workers
  persist  the local wall time / that with persist()
  memory   the peak at ten times the rows / the usual peak: of the local job, of the client, and of a worker

Each answer must equal DuckDB's, and workers and persist() must give exactly the local rows. Otherwise the exit status is 1.
"""
import argparse
import collections
import contextlib
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

os.environ["POLARS_MAX_THREADS"] = "1"
import duckdb
import polars as pl
from jobs import JOBS, MACROS
from polars.testing import assert_frame_equal


def remove_outputs():
    for path in [*Path().glob("out.*"), *Path().glob("state.db*")]:
        (shutil.rmtree if path.is_dir() else os.remove)(path)


class Job:
    """Runs one job in the current folder. `samples` has the figures of all rounds by the way to run it, and by their names."""

    def __init__(self, name, program, scale):
        self.name, self.program, self.recipe = name, program, JOBS[name]
        self.rows = round(self.recipe["rows"] * scale)
        self.out = "out." + self.recipe.get("output", "csv")
        self.samples = collections.defaultdict(list)
        self.db = duckdb.connect(config={"threads": 1})
        self.db.execute(f"set enable_progress_bar = false; {MACROS}")
        remove_outputs()
        data = f"create or replace view numbers as select range i from range({self.rows}); {self.recipe['data']}"
        made = Path(f"{name}.made")
        if not made.exists() or made.read_text() != data:
            made.unlink(missing_ok=True)
            self.db.execute(data)
            made.write_text(data)

    def finish(self, way, figures):
        """Notes the figures. Returns the sorted rows, without the names of their columns."""
        for name, value in figures.items():
            self.samples[way, name].append(value)
        rows = pl.read_csv(self.out, infer_schema_length=5000) if self.out == "out.csv" else pl.read_parquet(self.out)
        remove_outputs()
        rows.columns = [f"c{i}" for i in range(rows.width)]
        return rows.with_columns(pl.selectors.datetime().dt.epoch("ms")).sort(rows.columns)

    def medians(self):
        return {key: statistics.median(values) for key, values in self.samples.items()}

    def run_peer(self, peer):
        begin = time.process_time()
        if peer == "duckdb":
            self.db.execute(f"copy ({self.recipe[peer]}) to '{self.out}'")
        elif self.out == "out.csv":
            self.recipe[peer]().sink_csv(self.out, engine="streaming")
        else:
            self.recipe[peer]().sink_parquet(self.out, compression="snappy", engine="streaming")
        return self.finish(peer, {"cpu": time.process_time() - begin})

    def run_penstock(self, way):
        done = subprocess.run([self.program, self.name, *way.split()], capture_output=True, text=True, timeout=600, check=False)
        sys.stderr.write(done.stderr)
        if done.returncode:
            sys.exit(f"{self.name} {way} has failed with the status {done.returncode}")
        figures = json.loads(done.stdout)
        if "workers" in way and not figures["workers_cpu"]:
            sys.exit(f"{self.name} {way} has not measured its workers")
        figures["cpu"] += figures.pop("workers_cpu")
        return self.finish(way, figures)

    def compare(self, way, rows, right, is_exact):
        try:
            assert not right.is_empty(), "there are no rows"
            assert_frame_equal(rows, right, check_dtypes=False, check_exact=is_exact, rel_tol=1e-9, abs_tol=1e-9)
        except AssertionError as difference:
            sys.exit(f"{self.name} has a wrong answer, compared with {way}: {difference}")

    def run_round(self, ways, peers=("duckdb", "polars")):
        local = self.run_penstock("local")
        for way in ways:
            self.compare(way, local, self.run_penstock(way), is_exact=True)
        for peer in peers:
            if peer in self.recipe:
                self.compare(peer, local, self.run_peer(peer), is_exact=False)


def measure(name, options):
    """Returns the columns of a job's row. Each is a list of figures, which is empty if they were not measured."""
    job = Job(name, options.program, options.scale)
    for _ in range(options.rounds):
        job.run_round(["workers", "local persist"])
    median = job.medians()
    local = median["local", "cpu"]
    peers = [median["duckdb", "cpu"], median["polars", "cpu"]] if "polars" in job.recipe else []
    nanos = [round(seconds / job.rows * 1e9) for seconds in [local, *peers]]
    row = {"local": nanos[:1], "DuckDB": nanos[1:2], "Polars": nanos[2:], "ratio": [min(peers) / local] if peers else [],
           "bound": [local / median["workers", "busiest"]], "CPU": [median["workers", "cpu"] / local],
           "wall": [median["local", "wall"] / median["workers", "wall"]],
           "persist": [median["local", "wall"] / median["local persist", "wall"]], "memory": []}
    if not options.no_memory:
        os.makedirs("tenfold", exist_ok=True)
        with contextlib.chdir("tenfold"):
            large = Job(name, options.program, 10 * options.scale)
            large.run_round(["workers"], peers=())
        peaks = [("local", "peak"), ("workers", "peak"), ("workers", "worker_peak")]
        row["memory"] = [large.medians()[peak] / median[peak] for peak in peaks]
    return row


def show(*cells):
    print("| " + " | ".join(cells) + " |", flush=True)


def text_of(figures, separator=", "):
    return separator.join(f"{figure:,}" if isinstance(figure, int) else f"{figure:.2f}" for figure in figures) or "-"


def show_summary(rows):
    def line(title, column, names=JOBS, summaries=(min, max)):
        if figures := [figure for name in names if name in rows for figure in rows[name][column]]:
            show(title, text_of(sorted({summary(figures) for summary in summaries}), " to "))

    print("\n| figure | measured |\n|---|---:|")
    line("geometric mean against the better peer, one thread", "ratio", summaries=[statistics.geometric_mean])
    line("bound of stations, ads and pricing", "bound", ["stations", "ads", "pricing"])
    line("bound of words, trips and scores", "bound", ["words", "trips", "scores"])
    line("bound of the join", "bound", ["join"])
    line("CPU time with workers, against local, worst job", "CPU", summaries=[max])
    line("wall time, local against two workers, all but the join", "wall", JOBS.keys() - {"join"})
    line("speed with `persist()`, against without", "persist")
    line("peak memory at ten times the rows and the same keys, worst process", "memory", summaries=[max])


def main(temporary):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("program", type=os.path.abspath, help="jobs_bench")
    parser.add_argument("names", nargs="*", default=list(JOBS), help=f"{', '.join(JOBS)}; default: all")
    parser.add_argument("--rounds", type=int, default=5, help="default: 5")
    parser.add_argument("--keep", default=temporary, metavar="FOLDER", help="keeps the data in FOLDER/jobs-data for the next run")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the numbers of rows")
    parser.add_argument("--no-memory", action="store_true", help="skips the runs with ten times the rows")
    parser.add_argument("--check", action="store_true", help="only checks the answers, also of workers with persist()")
    options = parser.parse_intermixed_args()
    if options.rounds < 1 or options.scale <= 0 or not set(options.names) <= set(JOBS):
        parser.error(f"--rounds and --scale must be positive, and the jobs are {', '.join(JOBS)}")
    folder = Path(options.keep, "jobs-data")
    folder.mkdir(parents=True, exist_ok=True)
    os.chdir(folder)
    if options.check:
        for name in options.names:
            Job(name, options.program, options.scale).run_round(["workers", "local persist", "workers persist"])
        return
    print(f"DuckDB {duckdb.__version__}, Polars {pl.__version__}, rounds: {options.rounds}\n")
    rows = {}
    for name in options.names:
        rows[name] = measure(name, options)
        if len(rows) == 1:
            show("job", *rows[name])
            print("|---|" + "---:|" * len(rows[name]))
        show(name, *map(text_of, rows[name].values()))
    show_summary(rows)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        main(scratch)
