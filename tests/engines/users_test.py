"""Tests that a cluster without a secret admits only its own user, and that others can log in to a dashboard."""
import json
import os
import pathlib
import re
import subprocess

from engine import BRIDGE, SOURCE, TOKEN, main, run, skip, stop, wait_until
from tls_test import Machine, get, penstock, secure_scheduler

# The test itself runs as root, which is a third user.
OWNER, OTHER = (["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"] for user in (4242, 4243))
PRIVATE = ("/", "/metrics", "/api/v1/status", "/api/v2/overview", "/api/v2/errors", "/api/v2/ticket", "/login?ticket=1.2")
LOOPBACKS = ["127.0.0.1", "::ffff:127.0.0.1", "::1"] if os.path.exists("/proc/net/if_inet6") else ["127.0.0.1"]


def need_users(program):
    if subprocess.run([*OWNER, "test", "-x", program], check=False).returncode != 0:
        skip("needs root, and a build that other users can read")


def call(user, *command, **env):
    """Returns the exit code and all output."""
    ended = subprocess.run([*user, *map(str, command)], text=True, capture_output=True, timeout=120, check=False,
                           env={**os.environ, **env})
    return ended.returncode, (ended.stdout + ended.stderr).strip()


def status_for(user, url):
    return int(call(user, "curl", "-gs", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", url)[1])


def with_port(host, address):
    return (f"[{host}]" if ":" in host else host) + ":" + address.rsplit(":", 1)[1]


def check_only_the_owner_reads(page):
    assert status_for(OWNER, page + "/api/v2/overview") == 200, page
    assert [status_for(OTHER, page + path) for path in PRIVATE] == [401] * len(PRIVATE), page
    assert status_for([], page + "/metrics") == 401
    assert status_for(OTHER, page + "/health") == 200


def check_only_the_owner_joins(cluster, address, prefix=()):
    uploader = [*prefix, cluster.build / "tests/integration/uploader", address, 3]
    host = cluster.start("host", [*OWNER, *prefix, cluster.worker_bin, "--scheduler", address, "--accept-uploads"])
    code, text = call(OWNER, *uploader)
    assert code == 0 and "3" in text.splitlines(), text
    worker = [cluster.worker_bin, "--scheduler", address]
    for command in (uploader, [*worker, "--accept-uploads"], [*worker, "--app", cluster.app]):
        code, text = call(OTHER, *command)
        assert code != 0 and "only the user who has started it" in text, text
    stop(host)


def a_scheduler_without_a_secret_admits_only_its_user(cluster):
    need_users(cluster.scheduler_bin)
    for host in LOOPBACKS:
        scheduler = cluster.scheduler("--address", host, "--dashboard-address", host, prefix=OWNER)
        check_only_the_owner_joins(cluster, with_port(host, cluster.address))
        check_only_the_owner_reads(cluster.dashboard)
        scheduler.wait_for_log("refused a connection")
        stop(scheduler)


def the_owner_gets_in_if_the_system_has_no_socket_diagnostics(cluster):
    need_users(cluster.scheduler_bin)
    sandbox = ["/usr/bin/python3", SOURCE / "tests/support/without_socket_diagnostics.py"]
    for host in LOOPBACKS:
        scheduler = cluster.scheduler("--address", host, "--dashboard-address", host, prefix=[*OWNER, *sandbox])
        check_only_the_owner_joins(cluster, with_port(host, cluster.address), sandbox)
        check_only_the_owner_reads(cluster.dashboard)
        stop(scheduler)


def a_dashboard_on_all_addresses_admits_only_its_user(cluster):
    need_users(cluster.scheduler_bin)
    cluster.scheduler("--dashboard-address", "::" if "::1" in LOOPBACKS else "0.0.0.0", prefix=OWNER)
    for host in [*LOOPBACKS, "127.0.0.2", BRIDGE]:
        check_only_the_owner_reads("http://" + with_port(host, cluster.dashboard))
    elsewhere = ["nsenter", f"--net=/run/netns/{Machine(cluster, 11).name}", *OWNER]
    page = "http://" + with_port(BRIDGE, cluster.dashboard)
    assert status_for(elsewhere, page + "/metrics") == 401

    command = cluster.scheduler_bin.with_name("penstock"), "--dashboard", page
    assert call(OWNER, *command, "workers")[0] == 0
    code, text = call(OTHER, *command, "dashboard")
    assert code == 2 and "only its own user" in text, text
    link = call(OWNER, *command, "dashboard")[1]
    assert [status_for(elsewhere, link) for _ in range(2)] == [302, 401]


def the_dashboards_of_a_program_admit_only_its_user(cluster):
    need_users(cluster.scheduler_bin)
    cluster.scheduler(prefix=OWNER)
    run("mkdir -m 777 /run/program && touch /run/program/in.txt")
    program = cluster.start("program", [*OWNER, cluster.build / "tests/integration/bottlenecks", cluster.address, "behind"],
                            {"FOLDER": "/run/program", "PENSTOCK_TOKEN": "secret"})
    page = program.wait_for_log(r"own dashboard: (\S+)/\n")[1]
    check_only_the_owner_reads(page)
    assert get(page + "/metrics", Authorization="Bearer secret")[0] == 200
    files = list(pathlib.Path("/run/program").glob("state.db*"))
    assert len(files) >= 2 and {file.stat().st_mode & 0o777 for file in files} == {0o600}, files


def processes_without_a_secret_avoid_the_scheduler_of_another_user(cluster):
    need_users(cluster.scheduler_bin)
    scheduler = cluster.scheduler(prefix=OWNER, port=8786)
    worker = [cluster.worker_bin, "--scheduler", "localhost"]
    waiting = [cluster.start("worker", [*OWNER, *worker, *options], {"PENSTOCK_LOG_LEVEL": "info"})
               for options in (["--app", cluster.app], ["--accept-uploads"])]
    waiting[0].wait_for_log("connected to the scheduler")
    uploader = [cluster.build / "tests/integration/uploader", "localhost", 3]
    assert call(OWNER, *uploader)[0] == 0
    stop(scheduler)

    scheduler = cluster.scheduler("--address", "0.0.0.0", "--allow-insecure", prefix=OTHER, port=8786)
    for process in waiting:
        assert process.wait() == 2 and "belongs to another user" in process.log(), process.log()
    for command in (uploader, [uploader[0], BRIDGE, 3], [*worker, "--app", cluster.app, "--workers", "1..2"]):
        code, text = call(OWNER, *command)
        assert code != 0 and "belongs to another user" in text, text
    assert "died" not in scheduler.log()


def a_worker_without_a_secret_serves_values_only_to_its_user(cluster):
    need_users(cluster.scheduler_bin)
    cluster.scheduler("--allow-insecure")
    program = cluster.build / "tests/integration/large_value"
    workers = [cluster.start(name, [*OWNER, cluster.worker_bin, "--scheduler", cluster.address, "--name", name, "--app", program])
               for name in ("first", "second")]
    code, text = call(OTHER, program, cluster.address)
    assert code == 0 and "right here" in text, text  # the value comes through the scheduler instead
    wait_until(lambda: re.search("value port: refused.*only the user", workers[0].log() + workers[1].log()), "the refusal")
    assert status_for(OTHER, cluster.dashboard + "/metrics") == 200


def a_dashboard_with_a_token_has_a_login(cluster):
    need_users(cluster.scheduler_bin)
    secret = {"PENSTOCK_TOKEN": "secret\n"}
    scheduler = cluster.scheduler("--dashboard-address", "0.0.0.0", env=secret, prefix=OWNER)
    page = cluster.dashboard
    check_only_the_owner_reads(page)
    for token, status in ("secret", 200), ("secre", 401), ("", 401):
        assert get(page + "/metrics", Authorization="Bearer " + token)[0] == status

    command = cluster.scheduler_bin.with_name("penstock"), "--dashboard", page
    assert call(OTHER, *command, "workers", **secret)[0] == 0
    code, text = call(OTHER, *command, "workers", PENSTOCK_TOKEN=TOKEN)
    assert code == 2 and "PENSTOCK_TOKEN" in text, text
    link = call(OTHER, *command, "dashboard", **secret)[1]
    status, fields, _ = get(link)
    assert status == 302 and "Secure" not in fields["Set-Cookie"] and get(link)[0] == 401
    cookie = {"Cookie": fields["Set-Cookie"].split(";")[0]}
    assert get(page + "/api/v1/status", **cookie)[0] == 200
    assert get(page + "/api/v2/ticket", **cookie)[0] == 401
    for env, status in (secret, 200), ({"PENSTOCK_TOKEN": "another"}, 401):
        stop(scheduler)
        scheduler = cluster.scheduler(env=env, prefix=OWNER)
        assert get(cluster.dashboard + "/", **cookie)[0] == status


def a_dashboard_with_tls_has_a_login_on_loopback_and_beside_a_token(cluster):
    need_users(cluster.scheduler_bin)
    scheduler = secure_scheduler(cluster)
    assert status_for(OTHER, cluster.dashboard + "/metrics") == 401
    prometheus = "Authorization: Bearer " + (cluster.access / "metrics.token").read_text()
    assert "penstock_workers" in call(OTHER, "curl", "-s", "--noproxy", "*", "-H", prometheus, cluster.dashboard + "/metrics")[1]
    run(f"install -o 4243 -m 600 {cluster.access}/client.json /run/client.json")
    command = cluster.scheduler_bin.with_name("penstock"), "--access", "/run/client.json"
    for options in ([], ["--dashboard", cluster.dashboard]):
        assert json.loads(call(OTHER, *command, *options, "workers", "--json")[1]) == []
        assert status_for(OTHER, call(OTHER, *command, *options, "dashboard")[1]) == 302
    stop(scheduler)

    secure_scheduler(cluster, "--dashboard-address", "0.0.0.0", "--token", "secret")
    authority = cluster.access / "authority.pem"
    assert get(cluster.dashboard + "/metrics", authority)[0] == 401
    assert get(cluster.dashboard + "/metrics", authority, Authorization="Bearer secret")[0] == 200
    assert get(penstock(cluster, "dashboard", "--access", cluster.access), authority)[0] == 302


if __name__ == "__main__":
    main(globals())
