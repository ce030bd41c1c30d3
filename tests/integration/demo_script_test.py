#!/usr/bin/env python3
"""Tests demo.sh with the programs of a build. demo_script_test.py --build DIR CASE runs a case."""

import contextlib
import os
import re
import signal
import sqlite3
import time

import cluster_test
from cluster_test import SOURCE, Words, alive, wait_until


def stops_everything_on_ctrl_c(cluster):
    words = Words(cluster.folder.name, 5000)
    demo = cluster.start("demo.sh", [SOURCE / "demo.sh", words.path],
                         env={"PENSTOCK_BUILD": str(cluster.build)})
    wait_until(lambda: "files/s" in demo.out(), "the first line of figures")
    pids = [demo.pid, *demo.children()]
    assert len(pids) >= 6, pids
    os.killpg(demo.pid, signal.SIGINT)  # as a terminal does
    # demo.sh needs 1.5 s at most. 400 turns take at least 8 s, so the test notices a process that waits for a timeout of 10 s.
    # It counts turns and not seconds, because a busy machine slows this loop down too.
    for _ in range(400):
        if not any(alive(pid) for pid in pids):
            break
        time.sleep(0.02)
    else:
        raise AssertionError(f"still there: {[pid for pid in pids if alive(pid)]}")
    assert demo.wait() == 130


def runs_the_demo_script_with_json_on_its_last_line(cluster):
    words = Words(cluster.folder.name, 100, bad=1)
    demo = cluster.start("demo.sh", [SOURCE / "demo.sh", "--json", words.path],
                         env={"PENSTOCK_BUILD": str(cluster.build)})
    words.check(demo)
    assert len(demo.out().splitlines()) == 1, demo.out()
    assert re.search(r"dashboard: http://127\.0\.0\.1:\d+/", demo.log())


def kills_processes_in_the_demo_script_and_loses_nothing(cluster):
    words = Words(cluster.folder.name, 1000, bad=1)
    demo = cluster.start("demo.sh", [SOURCE / "demo.sh", "--kill", words.path], env={"PENSTOCK_BUILD": str(cluster.build)})
    assert demo.wait() == 0, demo.log()
    assert demo.out().splitlines()[-1] == "0 lost, 0 duplicated", demo.out()
    assert "killing the scheduler" in demo.log() and "killing the program" in demo.log(), demo.log()
    continued = re.search(r"continuing after (\d+) files", demo.out())
    assert continued and int(continued[1]) < words.files, demo.out()
    totals = f"{words.files} files (1 skipped), {words.bytes / 1e6:.1f} MB, {words.words} words, {words.distinct} distinct"
    assert totals in demo.out(), demo.out()


def keep_only_the_index(path, name):
    """Gives a from_iterable() the state that commit ba47c402 saved. See runtime/persist/state-file.md."""
    with contextlib.closing(sqlite3.connect(path)) as file, file:
        *row, state = file.execute("SELECT id, name, kind, signature, recorded_signature, flags, position, keys, watermarks, "
                                   "recorded, substr(state, 1, 8) FROM node WHERE name = ?", [name]).fetchone()
        checksum = 1
        for value in *row, state:
            data = value.encode() if isinstance(value, str) else value
            for number in [data] if isinstance(data, int) else [len(data), *(
                    int.from_bytes(data[at:at + 8], "little") for at in range(0, len(data), 8))]:
                checksum = (checksum ^ number) * 0x9E3779B97F4A7C15 % 2**64
                checksum ^= checksum >> 32
        file.execute("UPDATE node SET state = ?, checksum = ? WHERE name = ?", [state, checksum % 2**32, name])


def notices_lost_and_duplicated_files_across_a_restart_of_the_demo(cluster):
    words = Words(cluster.folder.name, 20, bad=1)
    with open(words.path / "too-large.txt", "wb") as sparse:  # fails in the program, and the bad file on a worker
        sparse.truncate(1 << 30)
    words.skipped += 1
    options = ["--no-single", "--state", f"{cluster.folder.name}/state.db"]
    cluster.scheduler()
    cluster.workers()
    words.check(cluster.demo(words.path, *options))
    again = cluster.demo(words.path, *options)
    words.check(again)
    assert "continuing after 20 files" in again.log(), again.log()
    for name in ("0-a.txt", "0-b.txt", "0-c.txt"):
        (words.path / name).write_text("new")
    refused = cluster.demo(words.path, *options)
    assert refused.wait() != 0 and "are not the ones that it has emitted" in refused.log(), refused.log()
    # With only an index, new files before it are lost, and the last files come again.
    keep_only_the_index(options[-1], "paths")
    shifted = cluster.demo(words.path, *options)
    assert shifted.wait() == 1 and "3 lost, 3 duplicated" in shifted.log(), shifted.log()


if __name__ == "__main__":
    cluster_test.main(cluster_test.cases_of(globals()))
