#!/usr/bin/env python3
"""Tests clients that have worker processes of their own. own_processes_test.py --build DIR CASE runs a case."""

import contextlib
import os
import re
import signal

import cluster_test
from cluster_test import alive, wait_until

RIGHT = "0 lost, 0 wrong\n"


def program_of(build):
    return build / "tests/integration/own_processes"


def start_worker(shared, name, *options):
    how = options or ("--app", program_of(shared.build))
    return shared.start(name, [shared.worker_bin, "--scheduler", shared.address, "--name", name, "--threads", 2, *how])


def start_program(shared, *arguments, **variables):
    return shared.start("program", [program_of(shared.build), *arguments], {"PENSTOCK_SCHEDULER": shared.address, **variables})


def run_program(shared, *arguments, **variables):
    program = start_program(shared, *arguments, **variables)
    assert program.wait() == 0, program.log()
    return program


def processes_of(program):
    return [int(number) for number in re.findall(r"ran in (\d+)", program.log())]


def finish(*programs):
    for program in programs:
        program.kill(signal.SIGTERM)
    for program in programs:
        assert (program.wait(), program.out()) == (0, RIGHT), program.out() + program.log()
    wait_until(lambda: not any(alive(pid) for program in programs for pid in processes_of(program)), "their processes to end")


def keeps_the_settings_of_two_programs_apart_while_workers_are_killed(cluster):
    cluster.scheduler("--max-lost-workers", 10)
    workers = [start_worker(cluster, name) for name in ("first", "second")]
    programs = [start_program(cluster, "plain", factor) for factor in (3, 5)]
    for program in programs:
        program.wait_for_log(r"(?s)(ran in .*?){4}")
    for kill in ("processes", "a machine"):
        seen = [len(processes_of(program)) for program in programs]
        if kill == "processes":
            for pid in workers[0].children():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
        else:
            workers[1].kill()
            workers.append(start_worker(cluster, "third"))
        for program, before in zip(programs, seen, strict=True):
            program.wait_for_log(rf"(?s)(ran in .*?){{{before + 2}}}")
    assert not set(processes_of(programs[0])) & set(processes_of(programs[1]))
    finish(*programs)
    wait_until(lambda: [len(worker.children()) for worker in workers] == [1, 0, 1], "only the workers to be left")


def sets_up_an_uploaded_program_again_after_a_restart_of_the_scheduler(cluster):
    port = cluster_test.free_port()
    scheduler = cluster.scheduler(port=port)
    start_worker(cluster, "host", "--accept-uploads")
    program = start_program(cluster, "careful", 3)
    program.wait_for_log(r"(?s)(ran in .*?){2}")
    scheduler.kill()
    scheduler.wait()
    cluster.scheduler(port=port)
    cluster.wait_for_done(50)
    finish(program)


def ends_the_own_processes_of_a_program_that_was_killed(cluster):
    cluster.scheduler("--session-timeout", 2)
    start_worker(cluster, "first")
    program = start_program(cluster, "careful", 3)
    program.wait_for_log(r"(?s)(ran in .*?){2}")
    program.kill()
    wait_until(lambda: not any(map(alive, processes_of(program))), "its processes to end")


def lets_own_processes_finish_when_their_worker_is_stopped(cluster):
    cluster.scheduler("--max-lost-workers", 1)
    first = start_worker(cluster, "first")
    start_worker(cluster, "second")
    program = start_program(cluster, "careful", 3)
    program.wait_for_log(r"(?s)(ran in .*?){4}")
    children = first.children()
    first.kill(signal.SIGTERM)
    assert first.wait() == 0, first.log()
    assert len(children) == 3 and not any(map(alive, children))
    finish(program)


def verifies_the_results_of_tasks_that_share_a_process(cluster):
    cluster.scheduler()
    start_worker(cluster, "first")
    careless = run_program(cluster, "careless", 3, 200)
    assert careless.out() != RIGHT
    verified = run_program(cluster, "careless", 3, 200, PENSTOCK_VERIFY="1")
    assert re.search(r"'multiply' gives a different result on a worker. For the element \d+", verified.log()), verified.log()
    careful = run_program(cluster, "careful", 3, 200, PENSTOCK_VERIFY="1")
    assert careful.out() == RIGHT and "PENSTOCK_VERIFY" not in careful.log(), careful.log()


def runs_on_all_workers_of_its_own_program_beside_another_one(cluster):
    cluster.scheduler()
    cluster.worker("other")
    start_worker(cluster, "host", "--accept-uploads")
    cluster.wait_for_workers(1)
    assert run_program(cluster, "everywhere", 1).out() == "7\n7\n"  # one for each thread


if __name__ == "__main__":
    cluster_test.main(cluster_test.cases_of(globals()))
