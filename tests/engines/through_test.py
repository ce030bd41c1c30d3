"""Tests --through and the scaling of workers without an engine. Each machine is a network namespace."""
import os
import pathlib
import re
import shutil
import signal

from engine import SOURCE, alive, main, run, stop, wait_for_machines, wait_until

PREFIX = f"'{SOURCE}/tests/engines/on-new-machine'"


def assert_all_were_retired(processes):
    assert not os.path.exists("/run/signalled")
    assert not processes


def runs_workers_on_other_machines_and_retires_them(cluster):
    # The workers have no route to the first address of this machine.
    run("ip link add uplink type bridge && ip address add 10.98.0.1/24 dev uplink && ip link set uplink up && "
        "ip route add default dev uplink")
    cluster.open_scheduler()
    launcher = cluster.launcher(3, PREFIX, "--resources", "gpu=1, licence=2", "--name", "it's $(me) 100%")
    stream = cluster.stream()
    wait_for_machines(stream, 3)
    assert sorted(each["name"] for each in cluster.status()["workers"]) == [f"it's $(me) 100%-{n}" for n in (1, 2, 3)]
    commands = pathlib.Path("/run/commands").read_text(errors="replace")
    assert "PENSTOCK_SCHEDULER=10.98.0.1:" in commands and "secret" not in commands + launcher.log()
    second = cluster.launcher(1, PREFIX)
    stop(launcher)
    wait_for_machines(stream, 4)
    stop(stream, second)
    assert cluster.metric("workers_lost_total") == 0
    assert_all_were_retired(cluster.app_processes())


def gives_a_program_own_processes_on_other_machines_and_follows_their_load(cluster):
    cluster.app = cluster.build / "tests/integration/own_processes"
    cluster.open_scheduler()
    launcher = cluster.launcher("0..2", PREFIX, "--leave-when-idle", "2s")
    program = cluster.start("program", [cluster.app, "careful", 3], cluster.env)
    program.wait_for_log(r"(?s)(ran in .*?){2}")
    stop(program)
    assert program.out() == "0 lost, 0 wrong\n"
    cluster.wait_for_metric("workers", 0)
    stop(launcher)
    assert_all_were_retired(cluster.app_processes())


def replaces_workers_whose_command_has_set_their_lifetime(cluster):
    cluster.open_scheduler()
    launcher = cluster.launcher(1, "env PENSTOCK_LIFETIME=4")
    stream = cluster.stream()
    launcher.wait_for_log(r"connected to the scheduler at \S+ as \S+-[2-9] ")
    stop(stream, launcher)
    assert cluster.metric('tasks_total{state="failed"}') == 0


def follows_the_load(cluster):
    cluster.open_scheduler()
    launcher = cluster.launcher("1..3", PREFIX, "--leave-when-idle", "2s")
    cluster.wait_for_metric("workers_wanted", 1)
    stream = cluster.stream()
    wait_for_machines(stream, 3)
    cluster.wait_for_metric("workers_wanted", 6)
    stop(stream)
    cluster.wait_for_metric("workers_wanted", 1)
    cluster.wait_for_metric("workers", 1)
    stop(launcher)
    assert_all_were_retired(cluster.app_processes())


def grows_from_zero_on_this_machine(cluster):
    cluster.open_scheduler(address="127.0.0.1")
    copy = shutil.copy(cluster.app, cluster.path)
    launcher = cluster.start("launcher", [cluster.worker_bin, "--app", copy, "--workers", "0..2", "--leave-when-idle", 1],
                             cluster.env)
    assert cluster.stream(1, 1).wait() == 0
    os.remove(copy)  # later workers still run the same build
    stream = cluster.stream(1)
    wait_for_machines(stream, 1)
    cluster.wait_for_metric("workers", 2)
    stop(stream)
    cluster.wait_for_metric("workers", 0)
    stop(launcher)


def replaces_lost_machines_and_outlives_the_scheduler(cluster):
    scheduler = cluster.open_scheduler("--max-lost-workers", 3, port=8786)
    launcher = cluster.launcher(1, PREFIX)
    stream = cluster.stream()
    wait_for_machines(stream, 1)
    os.kill(launcher.children()[-3], signal.SIGKILL)  # the supervisor, before the worker and the process of the stream
    wait_for_machines(stream, 2)
    scheduler.kill()
    scheduler.wait()
    cluster.open_scheduler(port=8786)
    cluster.wait_for_workers(1)
    command, *_, worker = launcher.children()
    os.killpg(command, signal.SIGKILL)  # its worker keeps running
    wait_until(lambda: not alive(worker), "the worker without a command to be retired")
    wait_for_machines(stream, 3)
    stop(stream, launcher)


def ends_long_tasks_after_the_grace_period_without_blame(cluster):
    cluster.open_scheduler()
    launcher = cluster.launcher(1, PREFIX, "--grace", "500ms")
    stream = cluster.stream(1_000_000, 1)
    cluster.wait_for_metric('tasks{state="running"}', 1)
    stop(launcher)
    cluster.wait_for_metric('tasks{state="waiting"}', 1)
    stream.kill()
    stream.wait()
    assert_all_were_retired(cluster.app_processes())


def cancels_commands_that_still_wait(cluster):
    cluster.open_scheduler()
    engine = "trap 'sleep 0.5; echo job cancelled; exit' TERM; echo job queued; sleep 1000 & wait"
    launcher = cluster.launcher(1, f'sh -c "{engine}"', "--grace", 0)
    launcher.wait_for_log("job queued")
    stop(launcher)
    assert "job cancelled" in launcher.log()


def gives_up_with_the_last_lines_of_the_command(cluster):
    cluster.open_scheduler()
    failing = r"sh -c 'cat; printf no\ such\ %b partition\\0344; exit 7'"
    launcher, local = cluster.launcher(8, failing), cluster.stream(1, 1, 2, failing)
    detaching = cluster.launcher(1, "true")
    for process, access_lines in ((launcher, ""), (local, r"(    \| access=\S{0,15}\n)+")):
        assert process.wait() == 2
        assert re.search(rf"5 times in a row, last with exit code 7\. Its last lines:\n    \| token=\*\*\*\n{access_lines}"
                         r"    \| no such partition", process.log())
        assert "secret" not in process.log()
    assert detaching.wait() == 2 and "must run as long as its worker" in detaching.log()


def explains_mistakes_in_the_command_and_the_configuration(cluster):
    cluster.open_scheduler()
    without_init = cluster.start("launcher", [cluster.worker_bin, "--through", "env", "--app", "/bin/sleep", 999], cluster.env)
    for prefix in ("ssh host; ", "ssh host &", " "):
        launcher = cluster.launcher(1, prefix)
        assert launcher.wait() == 2 and "would start the workers on this machine" in launcher.log()
    said = run(f"! '{cluster.worker_bin}' --config - 2>&1", input="token: secret\n")
    assert "begins with token" in said and "secret" not in said, said
    without_init.wait_for_log("has not connected after 30 s")
    stop(without_init)


def refuses_a_scheduler_on_loopback_and_a_wrong_token(cluster):
    cluster.open_scheduler(address="127.0.0.1")
    launcher = cluster.launcher(1, PREFIX)
    assert launcher.wait() == 2 and "only on loopback. Start it with --address 0.0.0.0" in launcher.log()
    cluster.env["PENSTOCK_TOKEN"] = "another"
    launcher = cluster.launcher(1, PREFIX)
    assert launcher.wait() == 2 and "the token is missing or wrong" in launcher.log()
    run("ip link delete bridge0")
    local = cluster.stream(1, 1, 1, PREFIX)
    assert local.wait() == 2 and "no IPv4 address except loopback" in local.log()
    assert not os.path.exists("/run/commands")


def starts_the_workers_of_a_local_client(cluster):
    del cluster.env["PENSTOCK_TOKEN"]
    stream = cluster.stream(20, 1_000_000, 2, PREFIX)
    wait_for_machines(stream, 2)
    stop(stream)
    assert_all_were_retired(cluster.app_processes())
    stream = cluster.stream(20, 1_000_000, 1, "</dev/null")  # the token is in the environment, too
    wait_for_machines(stream, 1)
    stream.kill()
    wait_until(lambda: not cluster.app_processes(), "the workers of a killed program to exit")


def retires_the_workers_when_the_program_calls_exit(cluster):
    cluster.env["TEST_EXIT"] = "1"
    stream = cluster.stream(1, 20, 2, PREFIX)
    assert stream.wait() == 0 and "last task: 7" in stream.out()
    assert_all_were_retired(cluster.app_processes())


def reads_options_from_standard_input_and_leaves_when_idle(cluster):
    cluster.env["PENSTOCK_TOKEN"] = "piped"
    scheduler = cluster.open_scheduler(port=8786)
    run(f"'{cluster.worker_bin}' --app '{cluster.app}' --config -", input='token = "piped"\nleave-when-idle = 1s\n')
    scheduler.wait_for_log("is retired because it is idle")


if __name__ == "__main__":
    main(globals())
