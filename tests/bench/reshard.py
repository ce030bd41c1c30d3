"""Usage: reshard.py PROGRAM PENSTOCK KEYS RUNS. See reshard.sh.

A pause lasts from the moment when the first old shard gives its last result until each new shard has given one. In both cases,
the new copies start when the old ones have exited.
"""

import contextlib
import itertools
import json
import pathlib
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "runtime/postgres"))
from standby_test import SERVER, Process, wait_until  # noqa: E402

PROGRAM, PENSTOCK, KEYS, RUNS = sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4])
EVERY_MS = 100


def write_keys(path, keys):
    path.with_suffix(".tmp").write_text("".join(f"{key} 0 0\n" for key in keys))
    path.with_suffix(".tmp").rename(path.with_suffix(".txt"))


def feed(folder, is_over):
    for number in itertools.count():
        if is_over.wait(0.05):
            return
        write_keys(folder / f"live{number:08}", range(min(64, KEYS)))


def ticks_of(copy):
    return [int(tick) / 1e6 for tick in re.findall(r"tick (\d+)\n", copy.log())]


class Stream:
    def __init__(self, folder, database):
        self.folder, self.database, self.copies = folder, database, []

    def state(self, *words):
        return subprocess.check_output([PENSTOCK, "state", *words, self.database, "--json"], text=True)

    def keys(self):
        return sum(node["keys"] for shard in json.loads(self.state()) for node in shard["nodes"] if node["name"] == "counts")

    def start(self, shards):
        words = [PROGRAM, self.database, shards, EVERY_MS, 10_000, "watch", self.folder / "in", "ticks"]
        self.copies = [Process(words, self.folder) for _ in range(shards)]
        for copy in self.copies:
            copy.says("tick", 3)
        time.sleep(1)

    def stop(self):
        for copy in self.copies:
            copy.terminate()

    def pause_until(self, shards):
        old = self.copies
        if shards == len(old):
            self.stop()
        else:
            self.state("reshard", "--shards", str(shards))
        for copy in old:
            copy.wait()
        self.start(shards)
        return max(ticks_of(copy)[0] for copy in self.copies) - min(ticks_of(copy)[-1] for copy in old)


def measure(stack):
    folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
    server = stack.enter_context(subprocess.Popen([SERVER, folder]))
    stack.callback(server.send_signal, signal.SIGQUIT)
    stream = Stream(folder, f"host={folder} port=5432 user=postgres dbname=postgres")
    stack.callback(stream.stop)
    wait_until(lambda: subprocess.call(["pg_isready", "-qd", stream.database]) == 0)
    (folder / "in").mkdir()
    write_keys(folder / "in/all", range(KEYS))
    is_over = threading.Event()
    feeder = threading.Thread(target=feed, args=(folder / "in", is_over))
    feeder.start()
    stack.callback(feeder.join)
    stack.callback(is_over.set)
    stream.start(2)
    wait_until(lambda: stream.keys() == KEYS)
    runs = [[stream.pause_until(shards) for shards in (2, 4, 2)] for _ in range(RUNS)]
    assert stream.keys() == KEYS
    restart, up, down = map(statistics.median, zip(*runs, strict=True))
    print(f"| pause with {KEYS:,} keys | median of {RUNS} | against a restart |\n|---|---:|---:|")
    for name, pause in (("restart of 2 shards", restart), ("from 2 to 4 shards", up), ("from 4 to 2 shards", down)):
        print(f"| {name} | {pause:.2f} s | {pause / restart:.1f} |")


with contextlib.ExitStack() as cleanups:
    measure(cleanups)
