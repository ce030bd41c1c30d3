#!/usr/bin/env python3
"""Tests the stacks of crashes, and debuggers. crash_test.py --build DIR CASE runs a case."""

import ctypes
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

import cluster_test
from cluster_test import SOURCE, wait_until
from ordinary_code_test import skip

LINES = (SOURCE / "tests/integration/crashes.cpp").read_text().splitlines()
LONGER_THAN_SILENCE = 7  # seconds


def program_of(cluster):
    return cluster.build / "tests/integration/crashes"


def has_sanitizer(cluster):
    return re.search(rb"__[at]san_init", program_of(cluster).read_bytes()) is not None


def place(mark):
    return f"crashes.cpp:{next(n for n, line in enumerate(LINES, 1) if line.endswith(mark))})"


def crash(cluster, kind, program=None, prefix=()):
    process = cluster.start("crashes", [*prefix, program or program_of(cluster), kind])
    assert process.wait() == 0, process.log()  # so the task on the other thread was not blamed
    return process


def names_the_line_of_a_crash(cluster):
    expected = {"abort": ["SIGABRT", "Crash in crash\n  at abort", place("abort: first")],
                "terminate": ["at std::terminate", place("terminate: first"), "what():  unexpected"],
                "unwind": ["at std::terminate", place("unwind: first")],
                "thread": ["Crash outside of a task's function", place("thread: first")]}
    if not has_sanitizer(cluster):
        expected |= {"null": ["same | crash: signal 11", "Crash in crash: null pointer\n  at value_at",
                              place("null: first"), "at crash", place("null: second")],
                     "call": ["Crash in crash: null pointer\n  at crash", place("call: first")],
                     "overflow": ["Crash in crash: stack overflow\n  at recurse", place("overflow: first") + ", at least"]}
    for kind, parts in expected.items():
        process = crash(cluster, kind)
        assert re.search(".*".join(map(re.escape, parts)), process.out(), re.S), (parts, process.out())
        assert "penstock::" not in process.out(), process.out()
        logged = re.findall(r"warning worker: \S+ Crash .*(?:\n +\|.*)*", process.log())
        assert len(logged) == 1 and "crashes.cpp:" in logged[0], process.log()
    if has_sanitizer(cluster):
        assert re.search("Sanitizer|runtime error|Crash in crash", crash(cluster, "null").log())


def names_the_function_of_a_crash_without_symbols(cluster):
    stripped = pathlib.Path(cluster.folder.name) / "stripped"
    subprocess.run(["strip", "--strip-debug", "-o", stripped, program_of(cluster)], check=True)
    assert re.search(r"at crash \(stripped\+0x\w+\)", crash(cluster, "abort", stripped).out())


def finds_the_lines_of_a_crash_in_a_debug_file(cluster):
    folder = pathlib.Path(cluster.folder.name)
    subprocess.run(["objcopy", "--only-keep-debug", program_of(cluster), "app.debug"], cwd=folder, check=True)
    subprocess.run(["objcopy", "--strip-debug", "--add-gnu-debuglink=app.debug", program_of(cluster), "app"], cwd=folder, check=True)
    assert place("abort: first") in crash(cluster, "abort", folder / "app").out()
    shutil.copy(cluster.worker_bin, folder / "app.debug")  # of another build
    assert re.search(r"at crash \(app\+0x\w+\)", crash(cluster, "abort", folder / "app").out())


def ends_a_worker_whose_crash_handler_hangs(cluster):
    cluster.scheduler(env={"PENSTOCK_MAX_LOST_WORKERS": "1"})
    worker = cluster.worker("worker", app=program_of(cluster))
    cluster.wait_for_workers(1)
    process = cluster.start("crashes", [program_of(cluster), "locked", cluster.address])
    assert process.wait() == 0 and "Crash in crash" in process.out(), process.out() + worker.log()


def shows_a_crash_in_the_dashboard_and_a_terminal(cluster):
    cluster.scheduler()
    copy = shutil.copy(program_of(cluster), cluster.folder.name)
    worker = cluster.worker("worker", app=copy)
    cluster.wait_for_workers(1)
    os.remove(copy)  # the supervisor still has the file
    assert cluster.start("crashes", [program_of(cluster), "abort", cluster.address]).wait() == 0
    status = cluster.status()
    terminal = subprocess.run([cluster.build / "scheduler/penstock", "errors", "--dashboard", cluster.dashboard],
                              capture_output=True, text=True, check=False)
    for text in status["errors"][-1]["text"], status["exits"][0]["output"], terminal.stdout, worker.log():
        assert "Crash in crash" in text and place("abort: first") in text, text + terminal.stderr


def dumps_the_core_of_a_crash(cluster):
    pattern = pathlib.Path("/proc/sys/kernel/core_pattern").read_text()
    if pattern[0] in "|/" or has_sanitizer(cluster) or subprocess.run("ulimit -c 1000", shell=True, check=False).returncode:
        skip("this machine writes no core dumps into the folder of a process")
    crash(cluster, "null", prefix=["sh", "-c", 'ulimit -c 1000 && cd "$0" && exec "$@"', cluster.folder.name])
    assert any(path.read_bytes()[:18].endswith(b"\x04\x00") for path in pathlib.Path(cluster.folder.name).iterdir())


def start_waiting_task(cluster, **variables):
    """Returns the program, the file that lets its task end, and the process that runs the task."""
    door = pathlib.Path(cluster.folder.name) / "door"
    process = cluster.start("crashes", [program_of(cluster), door], variables)
    wait_until(door.with_suffix(".reached").exists, "the task")
    return process, door, int(door.with_suffix(".pid").read_text())


def finish(process, door):
    time.sleep(1.5)  # for the next heartbeat
    door.touch()
    assert process.wait() == 0 and process.out() == "attempt 1\n" and not process.log(), process.out() + process.log()


def runs_in_one_process_that_may_be_paused(cluster):
    process, door, worker = start_waiting_task(cluster, PENSTOCK_WORKERS="threads")
    assert worker == process.pid and not process.children()
    process.kill(signal.SIGSTOP)
    time.sleep(LONGER_THAN_SILENCE)
    process.kill(signal.SIGCONT)
    finish(process, door)


def keeps_a_worker_that_a_debugger_has_paused(cluster):
    process, door, worker = start_waiting_task(cluster)
    ptrace = ctypes.CDLL(None).ptrace
    attach, detach, all_threads = 16, 17, 0x40000000
    threads = [int(name) for name in os.listdir(f"/proc/{worker}/task")]
    if ptrace(attach, worker, None, None) != 0:
        skip("this process may not attach to others")
    threads = [thread for thread in threads if thread == worker or ptrace(attach, thread, None, None) == 0]
    for thread in threads:
        os.waitpid(thread, all_threads)
    time.sleep(LONGER_THAN_SILENCE)
    for thread in threads:
        ptrace(detach, thread, None, None)
    finish(process, door)


if __name__ == "__main__":
    cluster_test.main(cluster_test.cases_of(globals()))
