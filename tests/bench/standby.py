"""Runs standby_bench, and prints the medians as tables in Markdown: standby.py PROGRAM KEYS RUNS"""

import os
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import time
import uuid
from statistics import median

PROGRAM, KEYS, RUNS = sys.argv[1], sys.argv[2], range(int(sys.argv[3]))
SECONDS = 3


def start(address, name, shards=1, seconds=SECONDS):
    return subprocess.Popen([PROGRAM, address, name, KEYS, str(shards), str(seconds)], stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, text=True)


def finish(copy):
    """Returns its results and its seconds."""
    output, log = copy.communicate()
    if copy.returncode != 0 or "outage" in log or "cannot" in log:
        sys.exit(log)
    return [float(word) for word in output.split()[1:]]


def takeover_seconds(address, how):
    name = uuid.uuid4().hex
    with start(address, name, seconds=60) as active:
        active.stdout.readline()
        with start(address, name, seconds=60) as standby:
            time.sleep(1.5 + random.random())
            began = time.monotonic()
            active.send_signal(how)
            orders = standby.stdout.readline()
            seconds = time.monotonic() - began
            active.kill()
            standby.kill()
    if int(orders) < 2:
        sys.exit("the snapshot did not have all keys")
    return seconds


def throughput(address):
    results, seconds = finish(start(address, uuid.uuid4().hex))
    return results / seconds / 1e6


def cpu_seconds(server):
    """Of the copies that have ended, and of all processes of the server."""
    processes = subprocess.check_output(["pgrep", "-P", str(server)], text=True).split()
    ticks = sum(int(field) for process in [*processes, server]
                for field in pathlib.Path(f"/proc/{process}/stat").read_text().split()[13:17])
    return os.times().children_user + os.times().children_system + ticks / os.sysconf("SC_CLK_TCK")


def cpu_nanoseconds(address, server, shards):
    name, before = uuid.uuid4().hex, cpu_seconds(server)
    copies = [start(address, name, shards) for _ in range(shards)]
    results = sum(finish(copy)[0] for copy in copies)
    time.sleep(0.2)  # the sessions end
    return (cpu_seconds(server) - before) / results * 1e9


def measure(address, server):
    pairs = [(throughput(""), throughput(address)) for _ in RUNS]
    print("| million elements/s | with a snapshot each second | ratio |\n|---:|---:|---:|")
    print(f"| {median(a for a, _ in pairs):.2f} | {median(b for _, b in pairs):.2f} | {median(b / a for a, b in pairs):.2f} |")
    print("\n| the active copy is | seconds to the standby's first result | longest |\n|---|---:|---:|")
    for event, how in (("killed", signal.SIGKILL), ("frozen, with a timeout of 3 s", signal.SIGSTOP)):
        times = [takeover_seconds(address, how) for _ in RUNS]
        print(f"| {event} | {median(times):.2f} | {max(times):.2f} |", flush=True)
    time.sleep(0.2)
    print("\n| shards | CPU ns for each element, with the server |\n|---:|---:|")
    for shards in (1, 2, 4, 8):
        print(f"| {shards} | {median(cpu_nanoseconds(address, server, shards) for _ in RUNS):.0f} |", flush=True)


with (tempfile.TemporaryDirectory() as folder,
      subprocess.Popen([pathlib.Path(__file__).parent / "../support/postgres.sh", folder]) as postgres):
    try:
        database = f"host={folder} port=5432 user=postgres"
        while subprocess.call(["pg_isready", "-qd", database]) != 0:
            if postgres.poll() is not None:
                sys.exit("PostgreSQL does not start")
            time.sleep(0.1)
        measure(database, postgres.pid)
    finally:
        postgres.send_signal(signal.SIGQUIT)
