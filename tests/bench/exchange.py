"""Runs exchange_bench, and prints the medians as tables in Markdown: exchange.py PROGRAM ORDERS RUNS"""

import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import uuid
from statistics import median

PROGRAM, ORDERS, RUNS = sys.argv[1], int(sys.argv[2]), range(int(sys.argv[3]))
LIVE_ORDERS = 500  # for each shard, one every 10 ms


def cpu_seconds(server: int) -> tuple[float, float]:
    """Of the copies that have ended, and of all processes of the server."""
    processes = subprocess.check_output(["pgrep", "-P", str(server)], text=True).split()
    ticks = sum(int(field) for process in [*processes, server]
                for field in pathlib.Path(f"/proc/{process}/stat").read_text().split()[13:17])
    return os.times().children_user + os.times().children_system, ticks / os.sysconf("SC_CLK_TCK")


def run(address: str, server: int, shards: int, job: str, orders: int) -> dict[str, float]:
    words = [PROGRAM, address, uuid.uuid4().hex, str(shards), job, str(orders)]
    before, began = cpu_seconds(server), time.monotonic()
    copies = [subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) for _ in range(shards)]
    try:
        outputs = [copy.communicate(timeout=300) for copy in copies]
    finally:
        for copy in copies:
            copy.kill()
    seconds = time.monotonic() - began
    rows = [[float(word) for word in output.split()] for output, _ in outputs]
    if any(copy.returncode != 0 for copy in copies) or sum(row[0] for row in rows) != orders:
        sys.exit(f"wrong results of {job} with {shards} shards: {outputs}")
    subprocess.check_call(["psql", "-Xq", address, "-c", "vacuum penstock_pages" + (", penstock_mail" if shards > 1 else "")])
    time.sleep(0.2)  # the sessions end
    after = cpu_seconds(server)
    return {"copies": after[0] - before[0], "server": after[1] - before[1], "seconds": seconds,
            "mean": sum(row[1] for row in rows) / orders, "longest": max(row[2] for row in rows)}


def measure(address: str, server: int) -> None:
    run(address, server, 2, "count", 10)  # creates the tables
    print("| job | CPU ns for each element, 1 shard | 4 shards | ratio | the server's ns of these | "
          "million elements/s for one core of the server |\n|---|---:|---:|---:|---:|---:|")
    for job, orders, inputs in (("count", ORDERS, 1), ("join", ORDERS // 30, 2)):
        pairs = [[run(address, server, shards, job, orders) for shards in (1, 4)] for _ in RUNS]
        each = 1e9 / orders / inputs
        one, four = (each * median(pair[i]["copies"] + pair[i]["server"] for pair in pairs) for i in (0, 1))
        share = each * median(pair[1]["server"] for pair in pairs)
        print(f"| {job} | {one:.0f} | {four:.0f} | {four / one:.2f} | {share:.1f} | {1000 / share:.1f} |", flush=True)

    print("\n| shards | mean delay of a window, in snapshot intervals | longest | % of a core of the server |\n|---:|---:|---:|---:|")
    for shards in (1, 4, 16):
        live = run(address, server, shards, "delay", LIVE_ORDERS * shards)
        print(f"| {shards} | {live['mean']:.2f} | {live['longest']:.2f} | {100 * live['server'] / live['seconds']:.1f} |", flush=True)


with (tempfile.TemporaryDirectory() as folder,
      subprocess.Popen([pathlib.Path(__file__).parent / "../support/postgres.sh", folder, "--max_connections=60"]) as postgres):
    try:
        database = f"host={folder} port=5432 user=postgres"
        while subprocess.call(["pg_isready", "-qd", database]) != 0:
            if postgres.poll() is not None:
                sys.exit("PostgreSQL does not start")
            time.sleep(0.1)
        measure(database, postgres.pid)
    finally:
        postgres.send_signal(signal.SIGQUIT)
