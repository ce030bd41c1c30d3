"""Runs deploy/compose.standby.yaml with the commands of docs/operate/compose.md, and the images that deploy_test.sh has built.

Then two further copies take over: one with the settings and probes of the Kubernetes Deployment, and one with the command of the
systemd unit. tests/engines/files_test.py validates these two files.
"""
import os
import pathlib
import re
import shlex
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "engines"))
from billing import BILLS, bills_of  # noqa: E402
from engine import SOURCE, run, skip, wait_until  # noqa: E402

PROJECT = f"penstock-standby-{os.getpid()}"
LABEL = f"com.docker.compose.project={PROJECT}"
TAG = os.environ.get("PENSTOCK_TAG", "test")
DATABASE = "postgresql://postgres/streams"


def succeeds(command):
    return subprocess.run(command, shell=True, capture_output=True, timeout=60, check=False).returncode == 0


def containers(service=None):
    only = f"--filter label=com.docker.compose.service={service}" if service else ""
    return run(f"docker ps -aq --filter label={LABEL} {only}").split()


def sql(text):
    return run(f"docker exec -i {containers('postgres')[0]} psql -XqAt -v ON_ERROR_STOP=1", input=text).splitlines()


def wait_for_log(pattern, *copies):
    wait_until(lambda: any(re.search(pattern, run(f"docker logs {copy} 2>&1")) for copy in copies), pattern)


def wait_for_bills():
    before = len(sql(BILLS))
    wait_until(lambda: len(sql(BILLS)) > before, "more bills")


def start_standby(command, env, orders):
    words = [re.sub(r"\$[({](\w+)[)}]", lambda name: env[name[1]], word) for word in command]
    copy = run(shlex.join([
        "docker", "run", "-d", "--read-only", "--cap-drop=ALL", f"--label={LABEL}", f"--network={PROJECT}_default",
        f"--link={containers('scheduler')[0]}:penstock-scheduler", f"--volume={PROJECT}_orders:{orders}:ro",
        *(f"--env={name}={value}" for name, value in env.items()), "--entrypoint", words[0], f"penstock-billing:{TAG}", *words[1:]]))
    wait_for_log("waits as a standby", copy)
    return copy


def hand_over(old, new):
    run(f"docker stop -t 30 {old}")
    assert run(f"docker wait {old}") == "0"
    wait_for_log("takes over|runs 'billing'", new)
    wait_for_bills()


def take_over_in_a_pod(old, password):
    import yaml  # only here, so that a machine without Docker does not need it
    deployment = next(yaml.safe_load_all((SOURCE / "deploy/kubernetes-standby/billing.yaml").read_text()))
    spec, = deployment["spec"]["template"]["spec"]["containers"]
    secrets = {"database": DATABASE, "password": password, "token": os.environ["PENSTOCK_TOKEN"]}
    env = {each["name"]: each.get("value") or secrets[each["valueFrom"]["secretKeyRef"]["key"]] for each in spec["env"]}
    pod = start_standby(spec["command"], env, spec["volumeMounts"][0]["mountPath"])

    def passes(kind):
        probe = spec[kind + "Probe"]
        return succeeds(f"docker exec {pod} timeout {probe['timeoutSeconds']} {shlex.join(probe['exec']['command'])}")

    wait_until(lambda: all(map(passes, ("startup", "readiness", "liveness"))), "the probes of a standby")
    pid, = sql(f"select split_part(application_name, ':', 2) from pg_stat_activity where application_name like 'penstock {pod[:12]}:%'")
    run(f"docker exec {pod} sh -c 'kill -STOP {pid}'")
    assert not passes("liveness")
    run(f"docker exec {pod} sh -c 'kill -CONT {pid}'")
    hand_over(old, pod)
    wait_until(lambda: passes("liveness"), "the probe of the active copy")
    return pod


def take_over_in_a_unit(old, password):
    unit = (SOURCE / "deploy/systemd/penstock-billing@.service").read_text()
    env = dict(re.findall(r"#   (\w+)=(.*)", unit)) | {"ORDERS": "/orders", "DATABASE": DATABASE, "PGPASSWORD": password}
    copy = start_standby(["env", "-u", "PENSTOCK_SCHEDULER", *re.search("ExecStart=(.*)", unit)[1].split()], env, env["ORDERS"])
    hand_over(old, copy)
    return copy


def check(up, kill, count):
    run(up.replace("--build", "--no-build"))
    copies = containers("billing")
    assert len(copies) == len(containers("worker")) == 2 and not containers("demo")
    wait_for_log("waits as a standby", *copies)
    wait_for_bills()
    survivor, = set(copies) - {run(kill)}
    wait_for_log("takes over", survivor)
    wait_for_bills()
    run("docker-compose restart postgres")
    wait_for_log("has the lock of .* again", survivor)
    password = run(f"docker exec {survivor} cat /var/lib/penstock/login/pgpass").split(":")[-1]
    assert not succeeds(f"docker exec {containers('postgres')[0]} psql -w -l {DATABASE}")
    last = take_over_in_a_unit(take_over_in_a_pod(survivor, password), password)
    run("docker-compose stop shops")
    wanted = bills_of(run(f"docker exec {last} sh -c 'cat /orders/*/*.jsonl'"))
    wait_until(lambda: sorted(sql(BILLS)) == wanted, "each bill exactly once")
    assert run(count) == str(len(wanted))


def main():
    if not succeeds(f"command -v docker-compose && docker image inspect penstock-billing:{TAG}"):
        skip("there is no docker-compose or no image")
    os.chdir(SOURCE)
    files, *commands, down = re.search(r"export COMPOSE_FILE=(.*?)```", (SOURCE / "docs/operate/compose.md").read_text(), re.S)[1].splitlines()
    os.environ.update(COMPOSE_FILE=files, COMPOSE_PROJECT_NAME=PROJECT, PENSTOCK_TAG=TAG, PENSTOCK_DASHBOARD_PORT="0",
                      PENSTOCK_TOKEN=os.urandom(16).hex())
    try:
        check(*commands)
    finally:
        for container in containers():  # one by one: see deploy_test.sh
            subprocess.run(f"docker logs --tail 20 {container}; docker rm -f {container}", shell=True, timeout=60, check=False)
        run(down)


if __name__ == "__main__":
    main()
