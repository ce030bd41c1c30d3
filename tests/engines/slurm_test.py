"""Tests deploy/slurm with a real Slurm, which has three nodes on this machine."""
import contextlib
import os
import pathlib
import re
import signal
import socket

from engine import BRIDGE, SOURCE, count_workers, main, run, skip, stop, wait_for_machines, wait_until

CONFIGURATION = """
ClusterName=test
SlurmctldHost={host}({bridge})
SlurmUser=root
StateSaveLocation={folder}/state
SlurmdSpoolDir={folder}/spool-%n
SlurmdPidFile={folder}/%n.pid
MailProg=/bin/true
MpiDefault=none
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU_Memory
DefMemPerCPU=100
SlurmdParameters=config_overrides
SlurmdTimeout=10
KillWait=5
NodeName=node[1-3] NodeHostname={host} NodeAddr={bridge} Port=[17001-17003] CPUs={cpus} RealMemory=1000
PartitionName=all Nodes=ALL Default=YES State=UP
"""


def start_slurm(machine, cpus=1):
    """Returns the daemons of the nodes by name."""
    folder = machine.path
    host = socket.gethostname().split(".")[0]
    (folder / "slurm.conf").write_text(CONFIGURATION.format(host=host, bridge=BRIDGE, folder=folder, cpus=cpus))
    (folder / "cgroup.conf").write_text("CgroupPlugin=cgroup/v1\n")  # version 2 needs systemd
    os.environ["SLURM_CONF"] = str(folder / "slurm.conf")
    run(f"mkdir /run/munge && mungekey --keyfile {folder}/key")
    machine.start("munged", ["munged", "--foreground", "--force", f"--key-file={folder}/key",
                             f"--seed-file={folder}/seed"])
    wait_until(lambda: os.path.exists("/run/munge/munge.socket.2"), "munged")
    machine.start("slurmctld", ["slurmctld", "-D"])
    nodes = {name: machine.start(name, ["slurmd", "-D", "-N", name]) for name in ("node1", "node2", "node3")}
    wait_until(lambda: run("sinfo --noheader --format '%D %t'") == "3 idle", "three idle nodes")
    return nodes


def kill_node(name, daemon):
    """Kills the daemon, the steps and their processes without a warning."""
    doomed = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if f"SLURMD_NODENAME={name}\0".encode() in (process / "environ").read_bytes():
                doomed += [int(re.search(r"PPid:\s*(\d+)", (process / "status").read_text())[1]), int(process.name)]
    assert doomed
    for pid in [daemon.pid, *doomed]:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def jobs():
    return run("squeue --noheader --states=pending,running --sort=i --format=%N").split("\n")


def runs_a_cluster_in_one_allocation(cluster):
    start_slurm(cluster, cpus=2)
    output = cluster.path / "output"
    job = cluster.start("sbatch", ["sbatch", "--wait", "--ntasks=6", "--mem=500", "--time=10", f"--output={output}",
                                   SOURCE / "deploy/slurm/cluster.sbatch", cluster.app, 20, 3000], cluster.env)
    assert job.wait(100) == 0, output.read_text()
    text = output.read_text()
    assert "3000 elements, 0 lost, 0 wrong" in text and text.count("ran on node") == 3 and "is lost" not in text, text
    assert count_workers(text, "joined with") == 6, text
    assert text.count("joined with") == text.count('it has certificate "worker"') and "token" not in text, text
    local = cluster.stream(20, 1_000_000, 3, "srun -n1 -c2")
    wait_for_machines(local, 3)
    stop(local)
    wait_until(lambda: not run("squeue --noheader"), "all jobs to end")


def scales_and_loses_a_node(cluster):
    nodes = start_slurm(cluster)
    cluster.open_scheduler("--max-lost-workers", 3)
    launcher = cluster.launcher("1..3", "srun -n1", "--leave-when-idle", "5s")
    cluster.wait_for_metric("workers_wanted", 1)
    stream = cluster.stream()
    wait_for_machines(stream, 3)
    cluster.wait_for_metric("workers_wanted", 6)
    stop(stream)
    cluster.wait_for_metric("workers_wanted", 1)
    wait_until(lambda: len(jobs()) == 1, "two jobs to end")
    assert launcher.log().count("starting ") == 3 and cluster.metric("workers_lost_total") == 0

    first, = jobs()
    stream = cluster.stream()
    wait_for_machines(stream, 3)
    kill_node(first, nodes[first])
    cluster.wait_for_metric("workers_lost_total", 2)  # the worker and the stream's own process
    stop(stream)
    launcher.wait_for_log(r"connected to the scheduler at \S+ as \S+-6 ", 100)  # replaces the minimum
    stop(launcher)


def blames_no_task_for_the_time_limit(cluster):
    start_slurm(cluster)
    cluster.open_scheduler()
    launcher = cluster.start("launcher", [SOURCE / "deploy/slurm/workers.sh", cluster.app, 1, "--time=1"],
                             {**cluster.env, "PENSTOCK_WORKER_THREADS": "2", "PENSTOCK_LIFETIME": "0"})
    endless = cluster.stream(1_000_000, 1)  # still runs when Slurm sends SIGKILL
    stream = cluster.stream()
    launcher.wait_for_log("DUE TO TIME LIMIT", 120)
    launcher.wait_for_log(r"connected to the scheduler at \S+ as \S+-2 ")
    stop(stream)
    # Slurm has killed the supervisor too, so the scheduler first waits for the worker to reconnect.
    wait_until(lambda: cluster.metric("redispatches_total") >= 1, "the endless task to run again")
    assert cluster.metric('tasks_total{state="failed"}') == 0
    assert endless.process.poll() is None
    endless.kill()
    stop(launcher)


def leaves_before_the_time_limit(cluster):
    start_slurm(cluster)
    cluster.open_scheduler()
    launcher = cluster.start("launcher", [SOURCE / "deploy/slurm/workers.sh", cluster.app, 1, "--time=1"], cluster.env)
    stream = cluster.stream()
    launcher.wait_for_log(r"connected to the scheduler at \S+ as \S+-2 ", 120)
    assert "DUE TO TIME LIMIT" not in launcher.log()
    stop(stream)
    assert cluster.metric('tasks_total{state="failed"}') == 0
    stop(launcher)


def finishes_a_sweep_in_a_chain_of_jobs(cluster):
    """The longest task has 7,000 steps of 10 ms, and each job may run for a minute."""
    start_slurm(cluster, cpus=2)
    chain = ["sbatch", "--job-name=sweep", "--dependency=singleton", "--ntasks=2", "--time=1", f"--output={cluster.path}/output-%j"]
    sweep = [SOURCE / "deploy/slurm/cluster.sbatch", cluster.build / "tests/integration/sweep", cluster.path, 20, 7000]
    for _ in range(2):
        assert cluster.start("sbatch", [*chain, *sweep], cluster.env).wait() == 0
    assert cluster.start("sbatch", [*chain, "--wait", *sweep], cluster.env).wait(400) == 0
    first, *_, last = [path.read_text() for path in sorted(cluster.path.glob("output-*"))]
    assert "DUE TO TIME LIMIT" in first, first
    needed, done = int(re.search(r"^\d+$", last, re.M)[0]), (cluster.path / "steps").stat().st_size
    print(f"{done} steps instead of {needed}")
    assert needed <= done < needed + 3000


if __name__ == "__main__":
    if os.getuid() != 0:
        skip("Slurm needs root")
    main(globals())
