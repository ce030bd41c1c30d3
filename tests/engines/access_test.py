"""Tests the steps that take access away or replace a file, with real processes."""
import os
import re
import shutil
import socket

from engine import BRIDGE, main, stop, wait_for_machines, wait_until
from tls_test import PREFIX, get, penstock, secure_scheduler


def access(cluster, *arguments):
    return penstock(cluster, "access", *arguments, "--access", cluster.access)


def install(source, target):
    shutil.copy(source, target.with_suffix(".new"))
    os.replace(target.with_suffix(".new"), target)
    return target


def workers_of_all_kinds_survive_the_steps_for_a_stolen_file(cluster):
    scheduler = secure_scheduler(cluster)
    file = install(cluster.access / "worker.json", cluster.path / "worker.json")
    workers = [cluster.launcher("1..2", "", "--access", file), cluster.launcher(1, PREFIX, "--access", file),
               cluster.start("host", [cluster.worker_bin, "--accept-uploads", "--access", file], cluster.env)]
    cluster.wait_for_workers(2)
    uploader = [cluster.build / "tests/integration/uploader", cluster.address, 100_000]
    client = cluster.start("client", uploader, cluster.env)
    wait_until(client.out, "a result of the uploaded program")
    access(cluster, "add", "worker2", "--role", "worker")
    install(cluster.access / "worker2.json", file)
    access(cluster, "revoke", "worker")
    scheduler.wait_for_log('the certificates of "worker" are revoked')
    # A worker may renew its session or begin a new one. The worker of --through is replaced.
    wait_until(lambda: len(cluster.status()["workers"]) >= 3, "three workers")
    client.kill()
    assert cluster.stream(1, 30).wait() == 0
    stop(*workers)


def a_restarted_worker_keeps_the_last_usable_file(cluster):
    secure_scheduler(cluster)
    file = install(cluster.access / "worker.json", cluster.path / "worker.json")
    worker = cluster.launcher(1, "", "--access", file)
    cluster.wait_for_workers(1)
    for damage, cause in ((lambda: install(cluster.access / "client.json", file), "has another role"), (file.unlink, "cannot read")):
        damage()
        os.kill(worker.children()[0], 9)
        worker.wait_for_log(cause + r'.*Still using certificate "worker"')
        assert cluster.stream(1, 30).wait() == 0
    stop(worker)


def a_worker_leaves_a_scheduler_whose_authority_it_no_longer_has(cluster):
    secure_scheduler(cluster)
    # A program reads its file more often if the certificate ends soon.
    access(cluster, "renew", "worker", "--valid-for", "200s")
    file = install(cluster.access / "worker.json", cluster.path / "worker.json")
    worker = cluster.launcher(1, "", "--access", file)
    cluster.wait_for_workers(1)
    penstock(cluster, "access", "create", "--access", cluster.path / "other", "--advertise", cluster.address.replace("0.0.0.0", BRIDGE))
    install(cluster.path / "other/worker.json", file)
    worker.wait_for_log(r"lost the scheduler.*is from another authority")
    cluster.wait_for_metric("workers", 0)


def a_launcher_leaves_a_scheduler_whose_authority_it_no_longer_has(cluster):
    secure_scheduler(cluster)
    file = install(cluster.access / "worker.json", cluster.path / "worker.json")
    launcher = cluster.launcher("1..2", "", "--access", file)
    cluster.wait_for_workers(1)
    penstock(cluster, "access", "create", "--access", cluster.path / "other", "--advertise", cluster.address.replace("0.0.0.0", BRIDGE))
    install(cluster.path / "other/worker.json", file)
    launcher.wait_for_log(r"another authority.*No worker starts until it answers")
    install(cluster.access / "worker.json", file)
    stop(launcher)


def programs_leave_a_scheduler_whose_certificate_has_expired(cluster):
    secure_scheduler(cluster)
    access(cluster, "renew", "scheduler", "--valid-for", "20s")
    cluster.started[0].wait_for_log("now using certificate")
    address = int(cluster.address.rsplit(":", 1)[1])
    stop(cluster.started[0])
    secure_scheduler(cluster, port=address)
    worker, stream = cluster.launcher(1, ""), cluster.stream()
    wait_for_machines(stream, 1)
    for process in (worker, stream):
        process.wait_for_log(r'lost the scheduler.*its certificate "scheduler" .* expired at')
    access(cluster, "renew", "scheduler", "--valid-for", "1h")
    stream.wait_for_log("reconnected")
    stop(stream, worker)


def revoke_says_so_if_it_cannot_check_the_name(cluster):
    secure_scheduler(cluster)
    assert "has no access file with this name" in access(cluster, "revoke", "Client", "--force")
    assert access(cluster, "revoke", "client") == "revoked client"


def a_link_has_the_port_of_a_proxy_unless_only_the_scheduler_answers(cluster):
    def link(address):
        return penstock(cluster, "dashboard", "--access", cluster.access, "--dashboard", address)

    scheduler = secure_scheduler(cluster, "--dashboard-address", "0.0.0.0")
    assert link("https://localhost/").startswith("https://localhost:443/login?")
    assert link("localhost").startswith("https://localhost:8787/login?")
    with socket.create_server(("127.0.0.1", 8787)):
        assert link("https://localhost").startswith("https://localhost:8787/login?")
        with socket.create_server(("127.0.0.1", 443)):
            assert link("https://localhost").startswith("https://localhost:443/login?")
    own = link(cluster.dashboard)
    assert [get(own, cluster.access / "authority.pem")[0] for _ in range(2)] == [302, 401]
    stop(scheduler)


def nothing_follows_a_health_check_without_tls(cluster):
    secure_scheduler(cluster, "--dashboard-address", "0.0.0.0")
    token = (cluster.access / "metrics.token").read_text()
    with socket.create_connection(("127.0.0.1", int(cluster.dashboard.rsplit(":", 1)[1])), timeout=30) as plain:
        plain.sendall(f"GET /health HTTP/1.1\r\n\r\nGET /metrics HTTP/1.1\r\nAuthorization: Bearer {token}\r\n\r\n".encode())
        answers = plain.makefile().read()
    assert re.findall(r"HTTP/1.1 (\d+)", answers) == ["200"] and '"status"' in answers and "penstock_" not in answers


if __name__ == "__main__":
    main(globals())
