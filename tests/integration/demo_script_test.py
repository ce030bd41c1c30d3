#!/usr/bin/env python3
"""Tests demo.sh with the programs of a build. demo_script_test.py --build DIR CASE runs a case."""

import os
import re
import signal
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
    assert demo.wait(120) == 0, demo.log()
    assert demo.out().splitlines()[-1] == "0 lost, 0 duplicated", demo.out()
    assert "killing the scheduler" in demo.log() and "killing the program" in demo.log(), demo.log()
    continued = re.search(r"continuing after (\d+) files", demo.out())
    assert continued and int(continued[1]) < words.files, demo.out()
    totals = f"{words.files} files (1 skipped), {words.bytes / 1e6:.1f} MB, {words.words} words, {words.distinct} distinct"
    assert totals in demo.out(), demo.out()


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
    # The saved position is an index. New files before it are lost, and the last files come again.
    for name in ("0-a.txt", "0-b.txt", "0-c.txt"):
        (words.path / name).write_text("new")
    shifted = cluster.demo(words.path, *options)
    assert shifted.wait() == 1 and "3 lost, 3 duplicated" in shifted.log(), shifted.log()


if __name__ == "__main__":
    cluster_test.main(cluster_test.cases_of(globals()))
