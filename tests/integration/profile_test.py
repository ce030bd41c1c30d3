#!/usr/bin/env python3
"""Tests profiles of real processes. profile_test.py --build DIR CASE runs a case."""

import collections
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import urllib.request

import cluster_test
from cluster_test import wait_until
from dashboard_browser_test import Browser, check_fits, check_quiet, wait_for
from upload_test import host

PROGRAM = "tests/integration/profiled"


def api(cluster, path, method="GET"):
    with urllib.request.urlopen(urllib.request.Request(f"{cluster.dashboard}/api/v2/{path}", method=method), timeout=cluster_test.DEADLINE) as answer:
        return json.load(answer)


def running(cluster, name):
    return wait_until(lambda: [one for one in api(cluster, "overview")["streams"] if one["name"] == name and one["total_done"]], name)[0]


def start(cluster, where, *names, path=None):
    program = cluster.start("profiled", [path or cluster.build / PROGRAM, where, *names])
    cluster.dashboard = program.wait_for_log(names[0] + r" is at (\S+)/\n").group(1)
    running(cluster, names[0])
    return program


def command(cluster, arguments):
    return subprocess.run([cluster.build / "scheduler/penstock", "--dashboard", cluster.dashboard, "profile", *arguments],
                          capture_output=True, text=True, timeout=cluster_test.DEADLINE, check=False)


def samples(stacks, *parts):
    return sum(count for frames, count in stacks.items() if all(part in frames for part in parts))


def profile_until(cluster, name, is_enough, seconds=2):
    """Adds profiles up, because a busy machine gives few samples."""
    stacks = collections.Counter()

    def add():
        done = command(cluster, [name, "--seconds", str(seconds)])
        assert done.returncode == 0 and "could not be profiled" not in done.stderr, done
        for line in done.stdout.splitlines():
            frames, count = line.rsplit(" ", 1)
            stacks[frames] += int(count)
        return is_enough(stacks)

    wait_until(add, f"enough samples of {name}", 180)
    return stacks


def profiles_an_uploaded_program_with_true_shares(cluster):
    host(cluster, cluster.scheduler("--code-timeout", "600"), "host", app=False)
    start(cluster, cluster.address, "score")

    def share_in(stacks):
        return samples(stacks, "workers;", ";score;slow_helper") / samples(stacks, ";score")

    def is_enough(stacks):
        """A share near the bounds may be chance, so it needs more samples."""
        count = samples(stacks, ";score")
        return count >= 1500 or (count >= 300 and 0.64 <= share_in(stacks) <= 0.76)

    stacks = profile_until(cluster, "score", is_enough, seconds=5)
    share = share_in(stacks)
    print(f"slow_helper has {share:.1%} of score, and {samples(stacks, 'slow_helper') / samples(stacks):.1%} of all")
    assert 0.6 <= share <= 0.8, stacks
    assert samples(stacks, "BoundPlan::run;", ";score;score::", "operator();inlined_mix"), stacks


def profiles_only_the_chosen_stream_and_its_waits(cluster):
    for where, roots in ("threads", ["workers;", "program;"]), ("alone", ["program;"]):
        program = start(cluster, where, "ask_server", "watch_clock")
        stacks = profile_until(cluster, "ask_server", seconds=1, is_enough=lambda stacks, roots=roots: all(
            samples(stacks, root, "penstock::", ";ask_server;", "poll [libc.so.6];[waiting]") for root in roots))
        assert not samples(stacks, "watch_clock"), stacks
        if where == "threads":
            running(cluster, "watch_clock")
            stacks = profile_until(cluster, "watch_clock", lambda stacks: samples(stacks, ";watch_clock;", "clock_gettime [libc.so.6];"), seconds=1)
            assert not samples(stacks, "ask_server", "[waiting]"), stacks
            for arguments, text in ([], "several streams"), (["other"], "no stream 'other'"), (["--seconds", "61"], "--seconds"):
                done = command(cluster, arguments)
                assert done.returncode == 2 and text in done.stderr, done
        program.kill()


def profiles_without_disturbing_a_task(cluster):
    scheduler = cluster.scheduler()
    worker = cluster.worker("worker", app=cluster.build / PROGRAM)
    cluster.wait_for_workers(1)
    program = start(cluster, cluster.address, "be_difficult")
    names = "throw_often", "allocate_often", "load_often", "[waiting]", "recurse;recurse", "on_small_stack"
    least = int(os.environ.get("PENSTOCK_PROFILE_SAMPLES", "5"))
    profile_until(cluster, "be_difficult", lambda stacks: all(samples(stacks, name) >= least for name in names))
    done = running(cluster, "be_difficult")["total_done"]
    wait_until(lambda: running(cluster, "be_difficult")["total_done"] > done, "further results")
    assert program.process.poll() is None and running(cluster, "be_difficult")["failed"] == 0, program.log()
    assert not api(cluster, "overview")["exits"], scheduler.log() + worker.log()
    for processes in f"--pid={program.pid}", f"--ppid={worker.pid}":  # The children of the tasks come and go.
        wait_until(lambda processes=processes: not are_sampled(processes), "the end of the sampling thread")
    program.kill()

    program = start(cluster, "alone", "reset_handlers")
    wait_until(lambda: "has replaced the handler" in command(cluster, ["--seconds", "1"]).stderr, "the reason")
    assert program.process.poll() is None, program.log()


def are_sampled(processes):
    return "penstock-prof" in subprocess.run(["ps", "-L", "-o", "comm=", processes], capture_output=True, text=True, check=True).stdout


def profiles_a_program_without_a_cluster_or_debug_information(cluster):
    path = pathlib.Path(cluster.folder.name) / "released"
    subprocess.run(["strip", "--strip-debug", "-o", path, cluster.build / PROGRAM], check=True)
    start(cluster, "alone", "score", path=path)
    path.unlink()
    stacks = profile_until(cluster, "score", lambda stacks: samples(stacks, "program;", ";main;", ";score;slow_helper"), seconds=1)
    assert not samples(stacks, "inlined_mix"), stacks


def shows_a_flame_graph_and_who_is_missing_in_it(cluster):
    cluster.scheduler()
    worker = cluster.worker("<b>mill", app=cluster.build / PROGRAM)
    cluster.wait_for_workers(1)
    with contextlib.closing(Browser()) as browser:
        def shows(selector, text):
            wait_for(browser, f"document.querySelector('.profile {selector}')?.innerText.includes({text!r})", f"{selector} showing {text}", 60)

        def press(seconds):
            wait_for(browser, "document.querySelector('h1')?.innerText == 'score' && !document.querySelector('.start').disabled", "the button")
            browser.evaluate(f"document.querySelector('.profile select').value = {seconds}; document.querySelector('.start').click()")

        browser.open_page()
        start(cluster, cluster.address, "score")
        browser.call("Page.navigate", url=f"{cluster.dashboard}/#/streams/{running(cluster, 'score')['id']}")
        press(2)
        shows(".status", "2 s of the program and 1 worker")
        shows("tbody", "inlined_mix mostly at profiled_functions.cpp:")
        helper = "document.querySelector('.flame [title^=slow_helper]')"
        assert browser.evaluate(helper + ".style.width") != "100%"
        assert browser.evaluate(f"{helper}.click(); {helper}.style.width") == "100%"
        shows(".flame-detail", "slow_helper: ")
        browser.evaluate("document.querySelector('.profile input').click()")
        shows(".flame", "BoundPlan::run")
        check_fits(browser, 390, 800)

        child = cluster_test.own_process_of(worker)
        os.kill(child, signal.SIGSTOP)  # so it cannot answer before its death
        stream = running(cluster, "score")["id"]
        api(cluster, f"profiles/{stream}?seconds=1", "PUT")
        os.kill(child, signal.SIGKILL)
        check_quiet(browser, cluster.dashboard)
        browser.call("Page.reload")
        shows(".problems", "Worker '<b>mill' could not be profiled: it has disconnected during the profile.")


if __name__ == "__main__":
    cluster_test.main(cluster_test.cases_of(globals()))
