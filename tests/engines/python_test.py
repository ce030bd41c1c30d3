"""Tests deploy/dask and deploy/ray with real clusters. Only their workers have the variable TEST_MACHINE."""
import os

from engine import BRIDGE, SOURCE, main, run, stop, wait_until


def run_stream(machine, prefix, names):
    machine.open_scheduler()
    launcher = machine.launcher(2, prefix)
    stream = machine.stream()
    for name in names:
        stream.wait_for_log(f"ran on {name}", 120)
    machine.wait_for_workers(2)
    stop(stream, launcher)
    assert launcher.log().count("ended with exit code 0") == 2 and machine.metric("workers_lost_total") == 0
    wait_until(lambda: not machine.app_processes(), "all workers to exit")


def runs_on_dask(cluster):
    scheduler = cluster.start("dask", ["dask", "scheduler", "--host", BRIDGE, "--no-dashboard"])
    names = ["dask-1", "dask-2"]
    for name in names:
        cluster.start(name, ["dask", "worker", f"{BRIDGE}:8786", "--nthreads", 1, "--no-nanny", "--no-dashboard",
                             "--local-directory", cluster.path], {"TEST_MACHINE": name})
    scheduler.wait_for_log(r"(?s)(Register worker.*){2}")
    run_stream(cluster, f"'{SOURCE}/deploy/dask/on-dask' {BRIDGE}:8786", names)


def runs_on_ray(cluster):
    run("ip route add default dev bridge0")  # Ray finds its own address by this route
    os.environ.update(RAY_AUTH_MODE="token", RAY_AUTH_TOKEN=os.urandom(32).hex())
    run(f"TEST_MACHINE=ray ray start --head --num-cpus 2 --include-dashboard false --disable-usage-stats "
        f"--object-store-memory 100000000 --temp-dir /run/ray >{cluster.path}/ray.log")
    run_stream(cluster, f"'{SOURCE}/deploy/ray/on-ray' auto 1", ["ray"])


if __name__ == "__main__":
    main(globals())
