"""Runs the commands of docs/operate/kubernetes.md on a real Kubernetes, which kubernetes-node.sh starts for each case."""
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import yaml

from billing import BILLS, bills_of
from engine import SOURCE, EngineCluster, main, run, skip, stop
from images import REGISTRY, Images
from tls_test import get

NODE = "10.27.0.1"  # also in kubernetes-node.sh
DB = f"postgresql://postgres@{NODE}:5432/postgres"
BASE = "kubernetes/kustomization.yaml"
STANDBY = "kubernetes-standby/kustomization.yaml"
PROGRAMS = {"penstock-scheduler": "scheduler/penstock-scheduler", "penstock": "scheduler/penstock",
            "penstock-worker": "worker/penstock-worker", "example_billing": "examples/example_billing",
            "penstock-demo": "tests/engines/checked_stream"}  # it runs until SIGTERM, and checks each result


def wait_for(what: str, condition: Callable[[], object]) -> None:
    """Asks only once a second, because kubectl is expensive."""
    print(time.strftime("%T"), "waiting for", what, flush=True)
    end = time.monotonic() + 240
    while not condition():
        assert time.monotonic() < end, what
        time.sleep(1)


def documented(heading: str, block: int = 0) -> str:
    section = (SOURCE / "docs/operate/kubernetes.md").read_text().split(f"## {heading}\n")[1]
    return re.findall(r"```sh\n(.*?)```", section, re.S)[block]


def commands_in(file: str) -> str:
    """Leaves out port-forward, which never ends."""
    return "\n".join(re.findall(r"^#   (?!.*port-forward)(.*)", Path("deploy", file).read_text(), re.M))


def shell(commands: str) -> str:
    print(time.strftime("%T"), commands, flush=True)
    output = run(f"set -e; exec 2>&1\n{commands}", executable="bash")
    assert "Warning" not in output, output
    return output


def edit(file: str, pattern: str, replacement: str) -> None:
    text, count = re.subn(pattern, replacement, Path("deploy", file).read_text())
    assert count > 0, pattern
    Path("deploy", file).write_text(text)


def set_tag(file: str, tag: str) -> None:
    edit(file, r'newTag: ".*" #', f'newTag: "{tag}" #')


def pods(app: str) -> dict[str, dict]:
    return {pod["metadata"]["name"]: pod for pod in json.loads(run(f"kubectl get pods -l app={app} -o json"))["items"]}


def tags(app: str) -> list[str]:
    return [pod["spec"]["containers"][0]["image"].rsplit(":", 1)[1] for pod in pods(app).values()]


def is_ready(pod: dict) -> bool:
    return any((each["type"], each["status"]) == ("Ready", "True") for each in pod["status"].get("conditions", []))


def logs(what: str) -> str:
    """Returns the reason instead if a container has not started."""
    return run(f"kubectl logs --tail=-1 {what} 2>&1 || true")


def job_result() -> str:
    def result() -> list[str]:
        return re.findall(r"\b(Complete|Failed)\b", run("kubectl get job penstock-job"))
    wait_for("the end of the Job", result)
    return result()[0]


def sql(text: str) -> list[str]:
    return run(f"psql -XqAt -v ON_ERROR_STOP=1 {DB}", input=text).splitlines()


def prepare(cluster: EngineCluster) -> None:
    """Copies the files that a user edits, and names the registry in them."""
    os.chdir(cluster.path)
    os.environ.update(PATH=cluster.env["PATH"], DB=DB)
    shutil.copytree(SOURCE / "deploy", "deploy")
    Path("examples").symlink_to(SOURCE / "examples")
    for file in (BASE, STANDBY):
        edit(file, "newName: ", f"newName: {REGISTRY}/")


def check_stall(app: str, command: str, container: str, reason: str) -> None:
    """The command starts a rollout whose pod logs the reason. That pod must never be ready, and the old ones must stay."""
    wait_for("two ready pods", lambda: [is_ready(pod) for pod in pods(app).values()] == [True, True])
    old = pods(app)
    shell(command)

    def has_stalled() -> bool:
        now = pods(app)
        for name, pod in old.items():
            assert "deletionTimestamp" not in now[name]["metadata"]
            assert now.pop(name)["status"]["containerStatuses"][0]["state"] == pod["status"]["containerStatuses"][0]["state"]
        assert not any(map(is_ready, now.values()))
        return any(re.search(reason, logs(f"{name} -c {container}")) for name in now)

    wait_for(reason, has_stalled)
    for _ in range(4):  # longer than minReadySeconds
        time.sleep(2)
        has_stalled()


def check_dashboard(cluster: EngineCluster) -> None:
    forward, login = documented("Open the dashboard").splitlines()
    tunnel = cluster.start("port-forward", forward.split())
    wait_for("the ports", lambda: "8787" in tunnel.out())
    assert "Set-Cookie" in get(run(login), "cluster/authority.pem")[1]
    tunnel.kill()


def check_pod_with_only_an_access_file() -> None:
    job = yaml.safe_load(run("kubectl kustomize deploy/kubernetes-job-tls"))
    pod = job["spec"]["template"]["spec"]
    del pod["initContainers"]
    pod["containers"][0].update(args=["1", "100"], env=[{"name": "PENSTOCK_ACCESS", "value": "/run/penstock/client.json"}])
    run("kubectl create -f -", input=json.dumps(job))
    assert job_result() == "Complete"
    assert "100 elements, 0 lost, 0 wrong" in shell(documented("Run a job", 1))


def check_job_with_a_token() -> None:
    edit("kubernetes-job/job.yaml", r"args: \[.*\]", 'args: ["1", "100"]')
    shell(commands_in(BASE) + "\n" + commands_in("kubernetes-job/kustomization.yaml"))
    assert job_result() == "Complete"
    assert "100 elements, 0 lost, 0 wrong" in logs("job/penstock-job -c program")
    shell("kubectl delete -k deploy/kubernetes-job")
    set_tag(BASE, "broken")
    shell(commands_in("kubernetes-job/kustomization.yaml"))
    assert job_result() == "Failed"
    set_tag(BASE, "1")
    shell("kubectl delete -k deploy/kubernetes-job && kubectl delete -k deploy/kubernetes --cascade=foreground")


def a_job_loses_nothing_while_pods_are_deleted_and_workers_get_another_build(cluster):
    prepare(cluster)
    check_job_with_a_token()
    assert len(set(re.findall(r"penstock-worker-\S+", shell(documented("Start a cluster"))))) == 2
    check_dashboard(cluster)
    check_pod_with_only_an_access_file()

    edit("kubernetes-job/job.yaml", r"args: \[.*\]", 'args: ["100", "1000000"]')
    shell(documented("Run a job"))

    def has_used_all_workers() -> bool:
        log = logs("job/penstock-job -c program")
        return all(f"ran on {name}" in log for name in ("penstock-job", *pods("penstock-worker")))

    wait_for("results of all workers", has_used_all_workers)
    shell(f"kubectl delete pod {min(pods('penstock-scheduler'))} {min(pods('penstock-worker'))}")
    wait_for("results of the new worker", has_used_all_workers)
    check_stall("penstock-worker", "kubectl set env deployment/penstock-worker PENSTOCK_SCHEDULER=127.0.0.1:1", "worker", "127.0.0.1:1")
    set_tag(BASE, "2")
    shell("kubectl apply -k deploy/kubernetes-tls")
    wait_for("workers of the new build", lambda: tags("penstock-worker") == ["2", "2"])
    time.sleep(12)  # longer than --code-timeout
    run("kubectl exec job/penstock-job -c program -- sh -c 'kill 1' || true")  # the shell may die with the container
    assert job_result() == "Complete"
    output = shell(documented("Run a job", 1))
    assert " elements, 0 lost, 0 wrong" in output and not any(name in output for name in pods("penstock-worker")), output

    shell("kubectl create namespace keda && kubectl -n keda create deployment keda-operator --image keda-operator --replicas 0")
    shell(documented("Scale with KEDA"))
    assert "/custom/ca from penstock-authority" in run("kubectl -n keda describe deployment keda-operator")


def provide_database_and_claim(cluster: EngineCluster) -> None:
    cluster.path.chmod(0o755)
    for folder in ("server", "orders"):
        Path(folder).mkdir()
    Path("password").write_text("unused")
    Path("hba").write_text("host all all all trust\n")
    cluster.start("server", [SOURCE / "tests/support/postgres.sh", cluster.path / "server", "-h", NODE,
                             "-c", f"hba_file={cluster.path}/hba", "-c", "fsync=off"])
    wait_for("PostgreSQL", lambda: subprocess.run(["pg_isready", "-qd", DB], check=False).returncode == 0)
    size = {"storage": "1Gi"}
    for kind, spec in (("PersistentVolume", {"capacity": size, "hostPath": {"path": f"{cluster.path}/orders"}}),
                       ("PersistentVolumeClaim", {"resources": {"requests": size}})):
        run("kubectl create -f -", input=json.dumps({"apiVersion": "v1", "kind": kind, "metadata": {"name": "orders"},
                                                     "spec": {"accessModes": ["ReadOnlyMany"], **spec}}))


def wait_for_bills() -> None:
    before = sql("select count(*) from bills")
    wait_for("more bills", lambda: sql("select count(*) from bills") != before)


def roll_out(tag: str, commands: str) -> None:
    """Reports the longest time without a new row."""
    wait_for_bills()
    begin, = sql("select max(arrived) from bills")
    set_tag(STANDBY, tag)
    shell(commands)
    wait_for("pods of the new build", lambda: tags("billing") == tags("penstock-worker") == [tag, tag])
    wait_for_bills()
    pause, = sql("select extract(epoch from max(gap)) from "
                 f"(select arrived - lag(arrived) over (order by arrived) as gap from bills where arrived >= '{begin}') as gaps")
    print(f"longest pause of the rollout of build {tag}: {float(pause):.1f} s, at a load of {os.getloadavg()[0]:.1f}", flush=True)


def each_bill_arrives_once_during_good_and_stuck_rollouts(cluster):
    prepare(cluster)
    provide_database_and_claim(cluster)
    shell(documented("Start a cluster"))
    shell(documented("A stream with a standby"))
    sql("alter table bills add arrived timestamptz default clock_timestamp()")
    shops = cluster.start("shops", [SOURCE / "examples/billing-orders.sh", "orders"])
    apply = "kubectl apply -k deploy/kubernetes-standby-tls"
    roll_out("2", documented("Roll out a new build"))
    roll_out("3", apply)

    active, = sql("select split_part(holder, ':', 1) from penstock_states")
    shell(f"kubectl delete pod {active}")
    wait_for_bills()
    shell(f"kubectl delete pod {min(pods('penstock-scheduler'))} {min(pods('penstock-worker'))}")
    wait_for_bills()

    for tag, command, container, reason in (
            ("broken", apply, "worker", "exited right after its start"),
            ("3", "kubectl set env deployment/billing PGHOSTADDR=127.0.0.1", "billing", "Connection refused"),
            ("misfit", apply, "billing", "balances")):
        set_tag(STANDBY, tag)
        check_stall("billing", command, container, reason)
        if tag == "misfit":
            wait_for("all shared workers to be replaced", lambda: tags("penstock-worker") == ["misfit", "misfit"])
            wait_for_bills()  # these may have been computed before
        wait_for_bills()
        set_tag(STANDBY, "3")
        shell(f"{apply} && kubectl set env deployment/billing PGHOSTADDR-")

    stop(shops)
    wanted = bills_of("".join(file.read_text() for file in sorted(Path("orders").glob("*/*.jsonl"))))
    wait_for(f"{len(wanted)} bills", lambda: len(sql(BILLS)) >= len(wanted))
    assert sorted(sql(BILLS)) == wanted


def make_images(build: Path, folder: Path) -> None:
    images = Images(folder, [build / path for path in PROGRAMS.values()])
    for name, path in PROGRAMS.items():
        subprocess.run(["strip", "-o", folder / name, build / path], check=True)
    programs = {name: (folder / name).read_bytes() for name in PROGRAMS}
    images.build("penstock-scheduler:1", "scheduler", programs)
    for stage, name, builds in (("demo", "penstock-demo", ["1", "2"]), ("billing", "example_billing", ["1", "2", "3", "misfit"])):
        build_id = bytes.fromhex(re.search(r"Build ID: (\w+)", run(f"LC_ALL=C readelf -n {folder / name}"))[1])
        for tag in builds:  # Penstock tells builds apart by this id
            content = programs[name].replace(build_id, hashlib.shake_128((name + tag).encode()).digest(len(build_id)))
            if tag == "misfit":  # renames the node with the state
                content = content.replace(b"balances", b"accounts")
            images.build(f"penstock-{stage}:{tag}", stage, programs | {name: content})
        images.build(f"penstock-{stage}:broken", stage, programs | {name: Path("/bin/false").read_bytes()})


def run_beside_a_node(build: Path, case: str) -> int:
    if os.getuid() != 0:
        skip("Kubernetes needs root")
    os.environ["PATH"] += ":/usr/sbin"
    if missing := [name for name in ("kube-apiserver", "kubelet", "etcd", "coredns", "containerd") if not shutil.which(name)]:
        skip(f"{', '.join(missing)} not found: tests/engines.sh says what to install")
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:  # the paths of sockets must be short
        os.chmod(folder, 0o711)
        make_images(build, Path(folder))
        return subprocess.run([SOURCE / "tests/engines/kubernetes-node.sh", f"{folder}/node", "timeout", "1400", sys.executable,
                               Path(__file__).resolve(), build, case, "--inside"],
                              env={**os.environ, "IMAGES": folder}, check=False).returncode


if __name__ == "__main__":
    if "--inside" not in sys.argv:
        sys.exit(run_beside_a_node(Path(sys.argv[1]).resolve(), sys.argv[2]))
    try:
        main(globals(), namespaces=False)
    except Exception:
        subprocess.run("kubectl get pods; kubectl events --types Warning | tail -20; tail -n 15 /var/log/pods/*/*/*.log",
                       shell=True, cwd="/", check=False)
        raise
