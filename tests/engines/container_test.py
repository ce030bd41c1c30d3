"""Tests what containers need from the programs: the default address of the image, and the port for readiness probes."""
import socket

from engine import BRIDGE, EngineCluster, main, run, stop, wait_for_machines, wait_until
from cluster_test import Process
from images import variables_of
from tls_test import penstock

IN_FILE = "127.0.0.2"
READY_PORT = 8788


def enter_image(cluster: EngineCluster) -> None:
    (cluster.path / "hosts").write_text(f"{BRIDGE} scheduler\n")
    run(f"mount --bind {cluster.path}/hosts /etc/hosts")
    penstock(cluster, "access", "create", "--access", cluster.path / "access", "--advertise", IN_FILE)
    cluster.env = variables_of("worker") | {"PENSTOCK_ACCESS": str(cluster.path / "access")}


def scheduler_at(cluster: EngineCluster, host: str) -> Process:
    return cluster.scheduler("--address", host, "--access", cluster.path / "access", "--advertise", IN_FILE, port=8786)


def the_address_in_the_file_wins_over_the_default_but_not_over_a_given_one(cluster):
    enter_image(cluster)
    scheduler_at(cluster, IN_FILE)
    cluster.launcher(1, "").wait_for_log(f"connected to the scheduler at {IN_FILE}:8786")
    assert cluster.stream(1, 100).wait() == 0
    assert cluster.start("penstock", [cluster.scheduler_bin.with_name("penstock"), "workers"], cluster.env).wait() == 0
    cluster.launcher(1, "", "--scheduler", BRIDGE).wait_for_log("Connection refused")
    cluster.env["PENSTOCK_DEFAULT_SCHEDULER"] = ""
    cluster.launcher(1, "").wait_for_log("Connection refused")


def the_default_serves_if_the_address_in_the_file_is_closed_silent_or_of_another_cluster(cluster):
    enter_image(cluster)
    early = cluster.launcher(1, "")
    early.wait_for_log(f"tried {IN_FILE}:8786 from the access file")
    scheduler_at(cluster, BRIDGE)

    def check(worker: Process) -> None:
        worker.wait_for_log("connected to the scheduler at scheduler:8786")
        assert cluster.stream(1, 100).wait() == 0
        stop(worker)

    check(early)
    with socket.create_server((IN_FILE, 8786)):
        check(cluster.launcher("1..2", ""))
    cluster.scheduler("--address", IN_FILE, "--access", cluster.path / "other", port=8786)
    check(cluster.launcher(1, ""))


def a_stream_follows_its_scheduler_from_the_address_in_the_file_to_the_default(cluster):
    enter_image(cluster)
    first = scheduler_at(cluster, IN_FILE)
    worker, stream = cluster.launcher(1, ""), cluster.stream()
    wait_for_machines(stream, 1)
    stop(first)
    scheduler_at(cluster, BRIDGE)
    worker.wait_for_log("connected to the scheduler at scheduler:8786")
    stop(stream)


def the_default_serves_a_container_with_a_token(cluster):
    enter_image(cluster)
    cluster.env = variables_of("worker") | {"PENSTOCK_TOKEN": "secret"}
    cluster.scheduler("--address", BRIDGE, port=8786, env=cluster.env)
    cluster.launcher(1, "")
    assert cluster.stream(1, 100).wait() == 0


def a_launcher_logs_each_cause_of_an_outage_once(cluster):
    with socket.create_server((BRIDGE, 8786)):
        launcher = cluster.launcher("1..2", "", "--scheduler", BRIDGE, "--reconnect-timeout", 15)
        launcher.wait_for_log("Deadline Exceeded")
    assert launcher.wait() != 0
    assert launcher.log().count("Deadline Exceeded") == 1 and launcher.log().count("Connection refused") == 1


def is_ready() -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((BRIDGE, READY_PORT)) == 0


def the_ready_port_opens_when_the_workers_have_connected_and_stays_open(cluster):
    command = [cluster.worker_bin, "--threads", 1, "--ready-port", READY_PORT]
    app = ["--app", cluster.app]
    for options, workers in (([*app, "--workers", 2], 2), ([*app, "--workers", "1..2"], 1), (["--accept-uploads"], 0)):
        worker = cluster.start("worker", [*command, *options])
        worker.wait_for_log("Connection refused")
        assert not is_ready()
        scheduler = cluster.scheduler(port=8786)
        wait_until(is_ready, "the port")
        cluster.wait_for_metric("workers", workers)
        second = cluster.start("second", [*command, *options])
        assert second.wait() == 2 and "Choose another --ready-port" in second.log()
        stop(scheduler)
        assert is_ready()
        scheduler = cluster.scheduler(port=8786)
        stop(worker, scheduler)


if __name__ == "__main__":
    main(globals())
