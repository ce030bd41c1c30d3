"""Usage: compose_test.py BUILD

Runs a project outside of the checkout in both ways of deploy/compose.sh. It shares the layers of deploy_test.sh.
"""
import collections
import csv
import json
import os
import pathlib
import re
import shlex
import shutil
import ssl
import subprocess
import sys
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "engines"))
from engine import SOURCE, Cluster, run, skip, wait_until  # noqa: E402

# isort: split
from cluster_test import free_port, tasks_done  # noqa: E402
from own_libraries_test import ENDLESS, expect_advice, expect_product, products, start_sales  # noqa: E402

NAME = f"penstock-own-{os.getpid()}"
USER = os.getuid() or 4321


class Shop:
    """The user's folder, with sources, an old build and sales."""

    def __init__(self, name):
        self.path = pathlib.Path(name).resolve()
        self.wanted = collections.Counter()
        shutil.copytree(SOURCE / "tests/deploy/project", self.path)
        shutil.copy(SOURCE / "examples/sales.cpp", self.path)
        for folder in "in", "build":
            (self.path / folder).mkdir()
        for cache in "CMakeCache.txt", "build/CMakeCache.txt":
            (self.path / cache).write_text("CMAKE_HOME_DIRECTORY:INTERNAL=/elsewhere\n")
        (self.path / ".dockerignore").write_text("in\n*.csv\n")
        os.chown(self.path, USER, -1)
        self.path.chmod(0o700)

    def sell(self, name, files, repeats):
        for number in range(files):
            rows = [(f"shop {n % 7}", f"2026-01-01T{n % 24:02}", n + number) for n in range(100)]
            text = "".join(f"{hour}:30:00Z,{shop},{price}\n" for shop, hour, price in rows)
            (self.path / f"in/{name}-{number}.csv").write_text("time,shop,price\n" + text * repeats)
            self.wanted.update({(shop, hour): price * repeats for shop, hour, price in rows})

    def check(self):
        rows = csv.DictReader((self.path / "income.csv").read_text().splitlines())
        assert sorted(((row["key"], row["start"][:13]), float(row["value"])) for row in rows) == sorted(self.wanted.items())
        for path in (self.path / "in").iterdir():  # so the next result is right only with the state
            path.unlink()


def containers(service=None):
    only = f"--filter label=com.docker.compose.service={service}" if service else ""
    return run(f"docker ps -aq --filter label=com.docker.compose.project={NAME} {only}").split()


def compose(*words, fails=False, **env):
    ended = subprocess.run(["my clone/deploy/compose.sh", *words], env=os.environ | env, text=True, timeout=900,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    assert (ended.returncode != 0) == fails, ended.stdout
    return ended.stdout


def down(*options):
    for container in containers():  # one by one: see deploy_test.sh
        subprocess.run(f"docker logs --tail 15 {container}; docker rm -f {container}", shell=True, timeout=60, check=False)
    compose("down", *options)


def log_in(output):
    """Opens the link in this output, and returns a function that gets the cluster's status."""
    link = re.search(r"dashboard: ((https://127.0.0.1:\d+)/login\S+)", output)
    authority = run(f"docker exec {containers('scheduler')[0]} cat /var/lib/penstock/access/authority.pem")
    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(),
                                          urllib.request.HTTPSHandler(context=ssl.create_default_context(cadata=authority)))
    browser.open(link[1], timeout=30)
    return lambda: json.load(browser.open(link[2] + "/api/v1/status", timeout=30))


def kills_in_time(status, has_ended, victim, survivor, before):
    """Kills a worker after the first results of a job. Returns whether the other one has delivered more results."""
    wait_until(lambda: tasks_done(status()) > before + 2 or has_ended(), "the first results", 120)
    if has_ended():
        return False
    run(f"docker kill {victim}")
    done = tasks_done(status())
    was_running = not has_ended()
    run(f"docker update --cpu-quota -1 {survivor}")
    wait_until(has_ended, "the end of the job", 300)
    return was_running and tasks_done(status()) > done


def killed_worker(status, shop, start):
    """Kills a worker during a job. `start` starts that, and returns a function that says whether it has ended well.

    The workers are slow until the kill, so that the job lasts. If it still ends too early, a larger one follows.
    """
    victim, survivor = containers("worker")
    for repeats in 300, 1200, 4800:
        shop.sell(f"large-{repeats}", 40, repeats)
        wait_until(lambda: len(status()["workers"]) == 2, "two workers", 120)
        run(f"docker update --cpu-quota 5000 {victim} {survivor}")
        before = tasks_done(status())
        was_in_time = kills_in_time(status, start(), victim, survivor, before)
        shop.check()
        if was_in_time:
            return
        run(f"docker start {victim} && docker update --cpu-quota -1 {victim} {survivor}")
    raise AssertionError(f"no job had results before and after a kill: {status()['counters']}")


def expect_profile(program):
    """Repeats `penstock profile`, because the stream must start first, and a busy machine may give no sample."""
    def names_the_function():
        assert program.process.poll() is None, program.log()
        done = subprocess.run(["docker", "exec", *containers("scheduler"), "penstock", "profile", "busy", "--seconds", "1"],
                              capture_output=True, text=True, timeout=100, check=False)
        print(done.stderr, end="")
        return re.search(r"^workers;.*;keep_busy[; ]", done.stdout, re.MULTILINE)

    try:
        wait_until(names_the_function, "the user's function in the profile of a worker", 180)
    finally:
        program.kill()
    for worker in containers("worker"):
        assert run(f"docker inspect {worker} -f " + "{{.Config.User}}") == "10001"


def from_the_host(cluster):
    shop = Shop("on the host")
    status = log_in(compose("up", PENSTOCK_PORT=str(free_port()), PENSTOCK_DASHBOARD_PORT="0", SUDO_UID=str(USER)))
    assert re.findall(r"-> (.*):", run(f"docker port {containers('scheduler')[0]}")) == ["127.0.0.1"] * 2
    access = pathlib.Path("my clone/deploy/client.json").resolve()
    assert (access.stat().st_uid, access.stat().st_mode & 0o777) == (USER, 0o600)
    env = {"PENSTOCK_ACCESS": str(access)}
    sales = ["env", "-C", shop.path, cluster.build / "examples/example_sales"]

    def start():
        program = cluster.start("sales", sales, env)

        def has_ended():
            code = program.process.poll()
            assert not code, program.log()
            return code == 0
        return has_ended

    shop.sell("first", 2, 1)
    wait_until(start(), "the end of the first job")
    shop.check()
    # A job may end before its upload runs. This one cannot, and its workers stay for five minutes.
    endless = start_sales(cluster, ENDLESS, env)
    try:
        wait_until(lambda: len(status()["workers"]) == 2 and tasks_done(status()) > 5, "results of the upload", 180)
    finally:
        endless.kill()
        print(endless.log())
    killed_worker(status, shop, start)

    unfit = products(cluster, 5, env, "-luv")
    for factor in 3, 4:
        expect_product(products(cluster, factor, env), 7 * factor)
    expect_product(products(cluster, 4, env, count="own"), 28)
    expect_advice(unfit, "libuv.so.1: cannot open shared object file")
    expect_profile(products(cluster, 4, env, count="busy"))


def end_of_program():
    """Returns its exit code and its number of restarts."""
    inspect = f"docker inspect {containers('program')[0]} -f "
    wait_until(lambda: run(inspect + "{{.State.Status}}") == "exited", "the end of the program", 120)
    return tuple(map(int, run(inspect + "'{{.State.ExitCode}} {{.RestartCount}}'").split()))


def start_container():
    program, = containers("program")
    run(f"docker start {program}")

    def has_ended():
        if run(f"docker inspect {program} -f " + "{{.State.Status}}") != "exited":
            return False
        assert end_of_program() == (0, 0)
        return True
    return has_ended


def in_containers(_):
    shop = Shop("My Shop")
    assert "has no CMakeLists.txt" in compose("up", PENSTOCK_PROJECT="My Shop/in", fails=True)
    os.environ.update(PENSTOCK_PACKAGES="libuv1-dev", PENSTOCK_CMAKE_OPTIONS="-DCMAKE_CXX_FLAGS_RELEASE=-O0")
    pathlib.Path("my clone/deploy/.env").write_text('PENSTOCK_PROJECT="../../My Shop"\n')
    output = compose("up", fails=True)
    assert re.search("Set PENSTOCK_PROGRAM to one of .*: (sales products|products sales)", output), output
    assert "Building CXX object client/" not in output, output

    shop.sell("first", 2, 1)
    compose("up", PENSTOCK_PROGRAM="sales")
    assert end_of_program() == (0, 0)
    shop.check()
    assert (shop.path / "income.csv").stat().st_uid == USER and not (shop.path / "state.db").exists()

    down()
    assert "state belongs to the data in" in compose("up", PENSTOCK_DATA="My Shop/in", fails=True)
    shop.sell("second", 1, 1)
    compose("up", PENSTOCK_PROGRAM="sales")
    assert end_of_program() == (0, 0)
    shop.check()
    killed_worker(log_in(compose("dashboard")), shop, start_container)

    library = shop.path / "factor.cpp"
    library.write_text(library.read_text().replace("FACTOR", "FACTOR + 1"))
    (shop.path / "compose.penstock.yaml").write_text("services: {program: {hostname: till}}")
    output = compose("up", PENSTOCK_PROGRAM="products", PENSTOCK_ARGUMENTS="20 'my products.parquet'")
    assert set(re.findall(r"Building CXX object \S*/(\S+)", output)) <= {"factor.cpp.o", "products.cpp.o"}, output
    assert end_of_program() == (0, 0)
    program, = containers("program")
    assert run(f"docker logs {program}") == "product 21\nkafka 1\nparquet 21"
    assert run(f"docker inspect {program} -f '{{{{.Config.Hostname}}}}'") == "till"

    (shop.path / "my products.parquet").unlink()
    shop.path.chmod(0o500)
    run(f"docker start {program}")
    assert end_of_program() == (1, 5)
    (shop.path / "CMakeLists.txt").write_text("# without a state")
    assert re.search("restart: .no.", compose("config").split("  program:")[1].split("\n  scheduler:")[0])


def main():
    if subprocess.run("docker image inspect penstock-sdk:test", shell=True, capture_output=True, check=False).returncode != 0:
        skip("there is no Docker or no image")
    with Cluster(sys.argv[1]) as cluster:
        os.chdir(cluster.folder.name)
        run(shlex.join([str(SOURCE / "tests/integration/deploy_test.sh"), "--sources", "my clone"]))
        os.environ.setdefault("PENSTOCK_BASE", "penstock-test-base:bookworm")
        os.environ.update(COMPOSE_PROJECT_NAME=NAME, PENSTOCK_TAG="test", PENSTOCK_PRESET="dev")
        for way in from_the_host, in_containers:
            try:
                way(cluster)
            finally:
                down("-v")
                subprocess.run(["docker", "rmi", f"{NAME}-program:test"], capture_output=True, check=False)


if __name__ == "__main__":
    main()
