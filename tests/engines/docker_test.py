"""Tests deploy/swarm.yaml, and `docker run` as a prefix, with the Docker engine of this machine."""
import contextlib
import os
import re
import shutil
import subprocess

from engine import SOURCE, count_workers, main, run, skip, stop, wait_for_machines, wait_until

NAME = f"penstock-test-{os.getpid()}"
APP = "/usr/local/bin/checked_stream"


def build_image(machine, cleanup, version):
    shutil.copy(machine.app, machine.path)
    (machine.path / "Dockerfile").write_text(
        f"FROM penstock-demo:test\nCOPY checked_stream {APP}\nENV PENSTOCK_APP={APP} VERSION={version}\n")
    run(f"docker build -t {NAME}:{version} {machine.path}")
    cleanup.callback(run, f"docker rmi --force {NAME}:{version}")
    return f"{NAME}:{version}"


def runs_each_worker_in_a_container(cluster):
    with contextlib.ExitStack() as cleanup:
        image = build_image(cluster, cleanup, 1)
        cluster.open_scheduler(address=run("ip -4 -brief address show docker0").split()[2].split("/")[0])
        cluster.env["PENSTOCK_SCHEDULER"] = cluster.address
        stream = cluster.stream()
        cluster.app = APP
        launcher = cluster.launcher(2, f"docker run --rm -i --entrypoint env {image}")
        wait_for_machines(stream, 2)
        stop(stream, launcher)
        assert not run(f"docker ps --all --quiet --filter ancestor={image}")


def swarm_updates_all_services_in_the_middle_of_a_stream(cluster):
    if run("docker info --format '{{.Swarm.LocalNodeState}}'") != "inactive":
        skip("this machine is part of a swarm, which the test must not disturb")
    with contextlib.ExitStack() as cleanup:
        old, new = (build_image(cluster, cleanup, version) for version in (1, 2))
        run("docker swarm init --advertise-addr 127.0.0.1 --listen-addr 127.0.0.1")
        cleanup.callback(run, "docker swarm leave --force")
        run("docker secret create penstock -", input="token = '0123e4567'\n")
        deploy = f"PENSTOCK_SCHEDULER_IMAGE=penstock-scheduler:test docker stack deploy --resolve-image never " \
                 f"-c '{SOURCE}/deploy/swarm.yaml' {NAME}"
        run(f"PENSTOCK_WORKER_IMAGE={old} {deploy}")
        for replicas in range(3):  # one by one, because Docker 20 can hang if several leave a network at the same time
            cleanup.callback(run, f"docker service scale --detach {NAME}_worker={replicas} && sleep 2")
        stream = cluster.start("stream", ["docker", "run", "--name", NAME, "--network", f"{NAME}_default", "--env",
                                          "PENSTOCK_TOKEN", "--env", "PENSTOCK_LOG_LEVEL=info", "--entrypoint", APP, old,
                                          20, 1_000_000],
                               {"PENSTOCK_TOKEN": "0123e4567"})
        cleanup.callback(run, f"docker rm --force {NAME}")
        wait_for_machines(stream, 3, 120)
        run(f"PENSTOCK_WORKER_IMAGE={new} {deploy}")
        wait_for_machines(stream, 6, 120)
        wait_until(lambda: run(f"docker ps --format '{{{{.Image}}}}' --filter name={NAME}_worker").split() == [new] * 3,
                   "the old workers to stop")
        log = run(f"docker logs $(docker ps --quiet --filter name={NAME}_scheduler) 2>&1")
        assert count_workers(log, "is leaving") == 3 and "died" not in log, log
        run(f"docker service update --force --detach {NAME}_scheduler")
        stream.wait_for_log("reconnected to the scheduler")
        stop(stream)


def swarm_runs_a_stream_with_tls(cluster):
    if run("docker info --format '{{.Swarm.LocalNodeState}}'") != "inactive":
        skip("this machine is part of a swarm, which the test must not disturb")
    with contextlib.ExitStack() as cleanup:
        image = build_image(cluster, cleanup, 1)
        run("docker swarm init --advertise-addr 127.0.0.1 --listen-addr 127.0.0.1")
        cleanup.callback(run, "docker swarm leave --force")
        commands = re.findall(r"^#   (.*)", (SOURCE / "deploy/swarm-tls.yaml").read_text(), re.M)
        script = " && ".join(commands).replace("myapp", image).replace("deploy/", f"{SOURCE}/deploy/")
        run(script.removesuffix("penstock") + f"--resolve-image never {NAME}", cwd=cluster.path,
            env={**os.environ, "PATH": cluster.env["PATH"], "PENSTOCK_SCHEDULER_IMAGE": "penstock-scheduler:test", "PENSTOCK_REPLICAS": "1"})
        cleanup.callback(run, f"docker service scale --detach {NAME}_worker=0 && sleep 2")
        assert "0 lost" in run(f"docker run --rm --network {NAME}_default --user $(id -u) --volume $PWD/cluster/client.json:/client.json "
                               f"--env PENSTOCK_ACCESS=/client.json --entrypoint {APP} {image} 1 100", cwd=cluster.path)


if __name__ == "__main__":
    if subprocess.run("docker image inspect penstock-demo:test", shell=True, capture_output=True).returncode != 0:
        skip("no answer from Docker, or no images")
    main(globals(), namespaces=False)
