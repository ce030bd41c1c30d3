"""Compares Penstock with DuckDB on one core: parquet.py PROGRAM FOLDER ROWS COMPRESSION. parquet.sh runs it."""

import os
import statistics
import subprocess
import sys
import time

import duckdb

PROGRAM, ROWS, CODEC = os.path.abspath(sys.argv[1]), int(sys.argv[3]), sys.argv[4]
os.chdir(sys.argv[2])
os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})  # also for the thread of Penstock's sink
SQL = duckdb.connect(config={"threads": 1})


def penstock(job):
    seconds, result = subprocess.check_output([PROGRAM, job, "in.parquet", "ours.parquet", CODEC], text=True).split()
    return float(seconds), int(result)


def peer(query):
    start = time.perf_counter()
    result = SQL.execute(query).fetchall()[0][0]
    if query.startswith("copy"):  # as Penstock does
        with open("theirs.parquet") as file:
            os.fsync(file)
    return time.perf_counter() - start, result


SQL.execute(f"""create table payments as select range id, make_timestamp(1772000000000000 + range * 1013)::timestamptz as "time",
    'acct-' || hash(range) % 1000000 account, ['DE', 'FR', 'US', 'JP', 'BR'][(hash(range, 1) % 5)::int + 1] country,
    hash(range, 2) % 1000000 / 100 amount, nullif(hash(range, 3) % 10, 0)::int items from range({ROWS})""")
SQL.execute(f"copy payments to 'in.parquet' (compression {CODEC})")
JOBS = {
    "read": ("read six columns", """select sum(id), sum(epoch_us("time")), sum(strlen(account)), sum(strlen(country)),
                                    sum(amount), sum(items) from 'in.parquet'"""),
    "two": ("read two of them", "select sum(id), sum(amount) from 'in.parquet'"),
    "write": ("write six columns", f"copy payments to 'theirs.parquet' (compression {CODEC})"),
}
print(f"| million rows per second | Penstock | DuckDB {duckdb.__version__} | ratio |\n|---|---|---|---|")
for job, (title, query) in JOBS.items():
    runs = [(penstock(job), peer(query)) for _ in range(5)]
    assert all(ours[1] == theirs[1] for ours, theirs in runs), runs
    ours, theirs = (ROWS / 1e6 / statistics.median(run[side][0] for run in runs) for side in (0, 1))
    print(f"| {title} | {ours:.1f} | {theirs:.1f} | {ours / theirs:.2f} |")
assert peer("select sum(hash(t)) from 'ours.parquet' t")[1] == peer("select sum(hash(t)) from payments t")[1]
ours, theirs = (os.path.getsize(f"{name}.parquet") / 1e6 for name in ("ours", "theirs"))
print(f"\nMedians of five runs with {ROWS:,} rows and {CODEC}. Penstock's file has {ours:.0f} MB, and DuckDB's {theirs:.0f} MB.\n")
