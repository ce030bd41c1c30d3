#!/usr/bin/env python3
"""Tests a cluster that several programs share, with imperfect workers. shared_cluster_test.py --build DIR CASE runs a case."""

import itertools
import os
import pathlib
import re
import signal
import subprocess
import time

import cluster_test
from cluster_test import wait_until
from crash_test import has_sanitizer
from dashboard_browser_test import wait_for
from dashboard_test import browser_at
from ordinary_code_test import skip


class Shared:
    """A scheduler with workers of the program shared_cluster."""

    def __init__(self, cluster, *options, names=("w",), threads=1):
        self.cluster = cluster
        self.folder = pathlib.Path(cluster.folder.name)
        self.program = cluster.build / "tests/integration/shared_cluster"
        self.scheduler = cluster.scheduler("--session-timeout", 2)
        os.environ.update(NOTES=str(self.folder), PENSTOCK_SCHEDULER=cluster.address)
        options = ["--threads", threads, *options, "--app", self.program]
        self.workers = [cluster.start(name, [cluster.worker_bin, "--name", name, *options]) for name in names]
        cluster.wait_for_workers(len(names))

    def start(self, *arguments):
        return self.cluster.start("program", [self.program, *arguments])

    def run(self, *arguments, status=0):
        program = self.start(*arguments)
        assert program.wait() == status, program.out() + program.log()
        return program

    def notes(self):
        path = self.folder / "notes"
        return path.read_text().splitlines() if path.exists() else []

    def wait_for_note(self, text):
        wait_until(lambda: text in self.notes(), f"the note {text!r}")

    def is_quiet(self):
        before = len(self.notes())
        time.sleep(1)
        return len(self.notes()) == before

    def release(self, *names):
        for name in names:
            (self.folder / name).touch()

    def command(self, name):
        command = [self.cluster.build / "scheduler/penstock", "--dashboard", self.cluster.dashboard, name]
        return subprocess.run(command, capture_output=True, text=True, timeout=cluster_test.DEADLINE, check=False).stdout


def finishes_a_job_beside_a_broken_worker_and_names_it(cluster):
    shared = Shared(cluster, names=("broken", "sound-1", "sound-2"))
    program = shared.run("retries")
    assert program.out() == "0 failed\n", program.out()
    for text in program.log(), shared.scheduler.log(), shared.command("status"):
        assert re.search("worker 'broken' .*the data is not mounted", text), text
    assert "broken (broken)" in shared.command("workers")
    assert [worker["name"] for worker in cluster.status()["workers"] if worker["broken"]] == ["broken"]


def finishes_a_stream_beside_a_broken_worker(cluster):
    assert Shared(cluster, names=("broken", "sound")).run("stream").out() == "20100\n"


def names_a_broken_worker_although_a_filter_drops_elements_before_they_fail(cluster):
    program = Shared(cluster, names=("broken", "sound")).start("keep_streaming", "filter")
    program.wait_for_log("worker 'broken' is broken.*the data is not mounted")


def names_a_broken_worker_of_a_node_with_state(cluster):
    program = Shared(cluster, names=("broken", "sound")).start("keep_streaming", "keyed")
    program.wait_for_log("worker 'broken' is broken.*the data is not mounted")


def needs_no_retries_if_one_worker_cannot_make_its_model(cluster):
    program = Shared(cluster, names=("broken", "sound")).run("model")
    assert program.out() == "20100\n", program.out()
    assert "worker 'broken'" in program.log(), program.log()


def fails_only_the_task_that_exceeds_the_memory_limit_alone(cluster):
    if has_sanitizer(cluster):
        skip("a sanitizer needs memory of its own")
    assert Shared(cluster, "--memory-limit", "220MiB", threads=4).run("memory").out() == "1 failed\n"


def limits_the_memory_of_local_workers(cluster):
    if has_sanitizer(cluster):
        skip("a sanitizer needs memory of its own")
    assert Shared(cluster).run("local_memory").out() == "1 failed\n"


def cancels_tasks_with_a_result_quietly_at_the_exit_of_a_program(cluster):
    log = Shared(cluster).run("forget", "never").log()
    assert "client:" not in log, log


def gives_a_worker_no_task_that_is_longer_than_its_lifetime(cluster):
    shared = Shared(cluster, "--lifetime", 3600, "--grace", 0)
    program = shared.start("hold", "long")
    shared.wait_for_note("begin long")
    time.sleep(3.1)
    shared.workers[0].kill(signal.SIGTERM)
    command = [cluster.worker_bin, "--app", shared.program]

    def is_told_after_a_short_life():
        assert cluster.start("short", [*command, "--lifetime", 3]).wait() == 0
        return "whose --lifetime is long enough" in program.log()
    wait_until(is_told_after_a_short_life, "the warning")
    assert shared.notes() == ["begin long"]
    shared.release("long")
    cluster.start("long", [*command, "--lifetime", 3600])
    assert program.wait() == 0, program.log()


def ends_the_tasks_of_a_program_after_ctrl_c(cluster):
    shared = Shared(cluster)
    shared.release("next")
    for earlier, arguments in enumerate([("hold", "forever"), ("hanging_model",)]):
        program = shared.start(*arguments)
        wait_until(lambda earlier=earlier: shared.notes().count("begin forever") > earlier, "the task")
        program.kill(signal.SIGINT)
        shared.run("hold", "next")
    assert shared.notes() == ["begin forever", "begin next", "end next"] * 2


def ends_the_tasks_of_tasks_with_their_program(cluster):
    shared = Shared(cluster, threads=2)
    program = shared.start("crawl")
    wait_until(lambda: len(shared.notes()) > 5, "some generations of tasks")
    program.kill(signal.SIGINT)
    wait_until(shared.is_quiet, "the end of the tasks")


def shows_a_cancelled_task_and_keeps_its_gpu_until_it_returns(cluster):
    shared = Shared(cluster, "--resources", "gpu=1", threads=2)
    program = shared.start("cancel")
    shared.wait_for_note("begin first")
    shared.release("cancel", "second")
    wait_until(lambda: "w still runs 1 task that nothing needs" in shared.command("status"), "the abandoned task")
    assert "1 of 2 threads" in shared.command("status")
    assert "(abandoned)" in shared.command("workers")
    shared.release("first")
    assert program.wait() == 0
    assert shared.notes() == ["begin first", "end first", "begin second", "end second"]


def shows_a_broken_worker_and_an_abandoned_task_in_a_browser(cluster):
    shared = Shared(cluster, "--resources", "gpu=1", names=("broken", "sound"))
    shared.run("retries")
    with browser_at(cluster.dashboard) as browser:
        def wait_for_text(text):
            wait_for(browser, f"document.body.innerText.includes({text!r})", text)

        wait_for_text("The worker 'broken' is broken")
        browser.evaluate("location.hash = '#/workers'")
        wait_for_text("fails tasks that succeed elsewhere")
        shared.start("cancel")
        shared.wait_for_note("begin first")
        shared.release("cancel")
        wait_for_text("abandoned by shared_cluster")
    shared.release("first", "second")


def reduces_a_tree_depth_first(cluster):
    shared = Shared(cluster)
    try:
        shared.run("tree")
    except AssertionError as error:
        gates = sorted(path.name for path in shared.folder.glob("load *"))
        error.add_note(f"{gates}\n{shared.notes()}\n{shared.scheduler.log()}{shared.workers[0].log()}")
        raise
    values = list(itertools.accumulate({"load": 1, "merge": -1}.get(note, 0) for note in shared.notes()))
    assert values[-1] == 1 and max(values) <= 32, values


def names_the_limits_that_unread_results_reach(cluster):
    log = Shared(cluster, "--max-value-bytes", "8MiB").run("unread").log()
    assert log.count("--max-value-bytes") == 1 and log.count("ClientOptions::max_bytes") == 1, log


def makes_no_further_results_for_a_program_that_is_behind(cluster):
    shared = Shared(cluster, "--max-value-bytes", "2MiB")
    program = shared.start("many_results")
    shared.wait_for_note("submitted")
    program.kill(signal.SIGSTOP)
    shared.release("first")
    wait_until(shared.is_quiet, "a pause of the tasks")
    loads = shared.notes().count("load")
    program.kill(signal.SIGCONT)
    assert loads < 120, loads
    assert program.wait() == 0, program.log()


def gives_each_task_its_own_device(cluster):
    os.environ["CUDA_VISIBLE_DEVICES"] = "4,5,6"
    shared = Shared(cluster, "--workers", 2, "--resources", "gpu=[4,5,6,7]", threads=2)
    shared.workers[0].wait_for_log("name a GPU that is not in CUDA_VISIBLE_DEVICES=4,5,6")
    programs = [shared.start("devices", name) for name in "abcd"]
    wait_until(lambda: len(shared.notes()) == 4, "four running tasks")
    shared.release(*"abcd")
    assert [program.wait() for program in programs] == [0] * 4
    assert sorted(program.out() for program in programs) == [
        "4 is number 0 of 4,6\n", "5 is number 0 of 5,7\n", "6 is number 1 of 4,6\n", "7 is number 1 of 5,7\n"]


def shows_each_program_only_the_output_of_its_own_tasks(cluster):
    shared = Shared(cluster, threads=3)
    programs = {name: shared.start("talk", name) for name in ("red", "blue", "quiet")}
    wait_until(lambda: len(shared.notes()) == 3, "three running tasks")
    programs["red"].wait_for_log("red by cout")
    shared.release(*programs)
    for name, program in programs.items():
        assert program.wait() == 0
        expected = [] if name == "quiet" else [(name, how) for how in ("cout", "printf", "cerr")]
        assert re.findall(r"\bw\W+(\w+) by (\w+)", program.log()) == expected, program.log()
    shared.workers[0].wait_for_log("quiet by printf")


def lets_tasks_use_the_standard_streams_in_unusual_ways(cluster):
    shared = Shared(cluster)
    shared.run("unusual")
    shared.workers[0].wait_for_log("wide 7")
    assert (shared.folder / "reopened").read_text().startswith("descriptor 2\n")  # The process logs its end there.


def counts_each_line_of_output_that_it_drops(cluster):
    shared = Shared(cluster)
    program = shared.start("flood")

    def dropped():
        return sum(map(int, re.findall(r"dropped lines: (\d+)", program.log())))
    wait_until(lambda: program.log().count("flood x") + dropped() == 20_000, "all lines, or their number")
    assert dropped() > 0


def ends_the_error_of_a_task_with_its_last_lines(cluster):
    shared = Shared(cluster)
    shared.release("other")
    shared.run("talk", "other")
    shared.run("unsynchronise")
    for how in "throw", "timeout", "abort":
        error = shared.run("give_up", how, status=1).out()
        assert re.findall(r"last words before (\w+)", error) == [how], error
        assert "an unfinished line" in error and "secret" not in error, error


if __name__ == "__main__":
    cluster_test.main({name: case for name, case in cluster_test.cases_of(globals()).items() if case is not has_sanitizer})
