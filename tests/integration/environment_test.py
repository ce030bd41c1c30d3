#!/usr/bin/env python3
"""Tests clusters with a token, behind a proxy and in containers. environment_test.py --build DIR CASE runs a case."""

import resource
import socket
import subprocess
import sys

import cluster_test
from cluster_test import Words, wait_until


def container():
    """Returns a command prefix for a separate PID namespace, with the network and host name of this machine."""
    apart = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if subprocess.run([*apart, "true"], stderr=subprocess.DEVNULL).returncode != 0:
        apart += ["--user", "--map-root-user"]
    if subprocess.run([*apart, "true"]).returncode != 0:
        print("skipped: this user may not have PID namespaces")
        sys.exit(77)
    return apart


def is_reached_without_the_proxy_for_the_web(cluster):
    proxy = {"http_proxy": "http://127.0.0.1:9", "HTTPS_PROXY": "http://127.0.0.1:9"}  # no server listens there
    cluster.scheduler()
    for n in (1, 2):
        cluster.worker(f"worker-{n}", env=proxy)
    words = Words(cluster.folder.name, 20)
    words.check(cluster.demo(words.path, env=proxy))


def wants_its_token(cluster):
    secret = {"PENSTOCK_TOKEN": "open sesame"}
    refused = cluster.start("scheduler", [cluster.scheduler_bin, "--address", "0.0.0.0", "--port", 0])
    assert refused.wait() == 1 and "without a token" in refused.log(), refused.log()
    scheduler = cluster.scheduler(env=secret)
    stranger = cluster.demo(cluster_test.SOURCE / "LICENSE", workers=0, env={"PENSTOCK_TOKEN": "wrong"})
    assert stranger.wait() == 1
    assert "token" in stranger.log() and "PENSTOCK_TOKEN" in stranger.log(), stranger.log()
    worker = cluster.worker("no-token")
    assert worker.wait() != 0 and "token" in worker.log(), worker.log()
    scheduler.wait_for_log("wrong token")
    words = Words(cluster.folder.name, 20)
    for n in (1, 2):
        cluster.worker(f"worker-{n}", env=secret)
    words.check(cluster.demo(words.path, env=secret))


def may_have_as_many_connections_as_the_system_allows(cluster):
    scheduler = cluster.start("scheduler", ["bash", "-c", "ulimit -S -n 100; exec \"$0\" --port 0 --no-dashboard",
                                            cluster.scheduler_bin])
    scheduler.wait_for_log("clients and workers:")
    with open(f"/proc/{scheduler.pid}/limits", encoding="utf8") as limits:
        soft, hard = next(line for line in limits if line.startswith("Max open files")).split()[3:5]
    assert soft == hard, (soft, hard)


def lets_clients_in_when_strangers_hold_more_connections_than_it_has_descriptors(cluster):
    scheduler = cluster.scheduler()
    resource.prlimit(scheduler.pid, resource.RLIMIT_NOFILE, (800, 800))
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    host, port = cluster.address.rsplit(":", 1)
    strangers = []
    for _ in range(900):
        strangers.append(socket.create_connection((host, int(port))))
        strangers[-1].sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes([0, 0, 0, 4, 0, 0, 0, 0, 0]))  # no settings
    # A slow scheduler may need longer for this backlog than a client waits for its answer.
    strangers[-1].settimeout(cluster_test.DEADLINE)
    assert strangers[-1].recv(1), "the scheduler has dropped the newest connection"
    for n in (1, 2):
        cluster.worker(f"worker-{n}")
    words = Words(cluster.folder.name, 20)
    words.check(cluster.demo(words.path))
    assert "cannot accept" not in scheduler.log(), scheduler.log()


def leaves_no_zombies_in_a_container(cluster):
    apart = container()
    program = cluster.build / "tests/integration/first_process"
    cluster.scheduler()
    worker = cluster.start("worker", [*apart, cluster.worker_bin, "--scheduler", cluster.address, "--app", program])
    for command in [program, cluster.address], [*apart, program, "local"]:
        client = cluster.start("client", command)
        assert client.wait() == 0, client.log() + worker.log()
        assert client.out() == "100 exit statuses, 0 zombies\n", client.out()
    worker.kill()  # unshare does not forward other signals
    worker.wait()


def leaves_no_zombies_in_a_container_that_ignores_sigchld(cluster):
    apart = container()
    program = cluster.build / "tests/integration/first_process"
    cluster.scheduler()
    worker = cluster.start("worker", [*apart, "env", "--ignore-signal=CHLD", cluster.worker_bin,
                                      "--scheduler", cluster.address, "--app", program])
    client = cluster.start("client", [program, cluster.address])
    assert client.wait() == 0, client.log() + worker.log()
    assert client.out() == "100 exit statuses, 0 zombies\n", client.out()
    first = worker.children()[0]  # of unshare
    subprocess.run(["kill", "-TERM", str(first)], check=True)
    assert worker.wait() == 0, worker.log()


def gives_workers_of_one_host_name_names_of_their_own(cluster):
    apart = container()
    cluster.scheduler()
    program = cluster.build / "tests/integration/first_process"
    workers = [cluster.start("worker", [*apart, cluster.worker_bin, "--scheduler", cluster.address, "--app", program])
               for _ in range(3)]
    wait_until(lambda: len(cluster.status()["workers"]) == 3, "three workers")
    assert len({worker["name"] for worker in cluster.status()["workers"]}) == 3, cluster.status()["workers"]
    for worker in workers:
        worker.kill()
        worker.wait()


def passes_signals_and_the_exit_status_on_in_a_container(cluster):
    apart = container()
    cluster.scheduler()
    program = cluster.build / "tests/integration/first_process"
    worker = cluster.start("worker", [*apart, cluster.worker_bin, "--scheduler", cluster.address, "--app", program])
    cluster.wait_for_workers(1)
    first = worker.children()[0]  # the child of unshare
    subprocess.run(["kill", "-TERM", str(first)], check=True)
    assert worker.wait() == 0, worker.log()
    assert "was told to stop" in worker.log(), worker.log()
    refused = cluster.start("refused", [*apart, cluster.worker_bin, "--scheduler", cluster.address, "--app", "/nowhere"])
    assert refused.wait() == 2, refused.log()


if __name__ == "__main__":
    cluster_test.main(cluster_test.cases_of(globals()))
