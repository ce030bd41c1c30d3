"""Runs the second program of the README on local files and on MinIO, checks each answer against DuckDB, and prints medians.

The input has 50 shops and 100 days. The objects pass through relays, which add the delay and count the client's bytes.
The CPU time is that of the client and its two workers, without the server and the relays.
"""

import argparse
import contextlib
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import duckdb

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "runtime/s3"))
import servers

BYTES_OF_ROW = 34
SQL = duckdb.connect(config={"autoinstall_known_extensions": False})


def make_input(server, bucket, options):
    """Returns its size."""
    Path("in").mkdir()
    rows = options.megabytes * 1_000_000 // BYTES_OF_ROW // options.objects
    seconds = 100 * 86_400 // options.objects
    for number in range(options.objects):
        path = f"in/{number:05}.{options.ending}"
        SQL.sql(f"""copy (select timestamp '2026-01-01' + to_seconds({number * seconds} + hash(n) % {seconds}) as time,
                                 'shop ' || hash(n, 1) % 50 as shop, hash(n, 2) % 4000 / 4 as price
                          from range({number * rows}, {(number + 1) * rows}) numbers(n)) to '{path}'""")
        server.put(bucket, path, Path(path).read_bytes())
    return sum(path.stat().st_size for path in Path("in").iterdir())


def cpu_time():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run_once(program, server, bucket, delay):
    """Without a delay, the files are local. Returns the CPU time, the wall time, the client's bytes and all requests."""
    for path in [*Path().glob("state.db*"), *Path().glob("income.csv")]:
        path.unlink()
    root = "" if delay is None else f"s3://{bucket}/"
    with servers.Relay(server, delay or 0) as of_workers, servers.Relay(server, delay or 0) as of_client:
        cpu, wall = cpu_time(), time.monotonic()
        subprocess.run([program, root + "in/*", root + "income.csv", of_client.url], env=of_workers.environment(), check=True)
        cpu, wall = cpu_time() - cpu, time.monotonic() - wall
    if root:
        Path("income.csv").write_bytes(server.get(bucket, "income.csv"))
        server.delete(bucket, "income.csv")
    return cpu, wall, of_client.bytes_down + of_client.bytes_up, len(of_workers.log) + len(of_client.log)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=lambda path: Path(path).resolve())
    parser.add_argument("--megabytes", type=int, default=1000)
    parser.add_argument("--objects", type=int, default=100)
    parser.add_argument("--ending", default="csv", choices=["csv", "csv.gz"])
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    delays = {"local files": None, "objects": 0, "objects, 30 ms for each request": 0.03}
    runs = {name: [] for name in delays}
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder), servers.Minio() as server:
        bucket = server.new_bucket()
        size = make_input(server, bucket, options)
        expected = SQL.sql(f"select epoch(date_trunc('hour', time)), shop, sum(price) from 'in/*.{options.ending}' "
                           "group by all order by all").fetchall()
        for _ in range(options.rounds):
            for name, delay in delays.items():
                runs[name].append(run_once(options.program, server, bucket, delay))
                if SQL.sql("select epoch(start), key, value from 'income.csv' order by all").fetchall() != expected:
                    sys.exit(f"the answer with {name} differs from that of DuckDB")
    print(f"| {size / 1e6:.0f} MB | CPU time, s | wall time, s | the client's bytes / the input | requests |\n|---|--:|--:|--:|--:|")
    for name, figures in runs.items():
        cpu, wall, own, requests = map(statistics.median, zip(*figures, strict=True))
        print(f"| {name} | {cpu:.2f} | {wall:.2f} | {own / size:.4f} | {requests:.0f} |")


if __name__ == "__main__":
    main()
