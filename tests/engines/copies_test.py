"""Runs copies of examples/billing.cpp on machines that are network namespaces, with a real PostgreSQL, and breaks them."""
import json
import os
import re
import shutil
import signal
import subprocess
import urllib.request

from billing import BILLS, bills_of
from engine import BRIDGE, SOURCE, main, run, stop, wait_until
from dashboard_browser_test import Browser, check_quiet, wait_for, write_screenshot

DB = f"postgresql://postgres@{BRIDGE}:5432/postgres"
# Notes the machine of each committed change, in the output and in the state.
AUDIT = """
create table writes (machine inet);
create function note() returns trigger language plpgsql as 'begin insert into writes values (inet_client_addr()); return null; end';
select format('create trigger note after insert or update or delete on %I for each row execute function note()', tablename)
  from pg_tables where schemaname = 'public' and tablename <> 'writes' \\gexec
"""


def sql(text, database=DB):
    return run(f"psql -XqAt -v ON_ERROR_STOP=1 {database}", input=text).splitlines()


class Site:
    """A database, a cluster, a shared folder with orders, and machines."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.program = cluster.build / "examples/example_billing"
        self.orders = cluster.path / "orders"
        self.orders.mkdir()
        self.copies = {}  # by the number of their machine
        self.broken = set()
        self.shards = self.replicas = 0
        (cluster.path / "server").mkdir()
        (cluster.path / "hba").write_text("host all all all trust\n")
        self.start_server()
        cluster.open_scheduler()
        cluster.env["PENSTOCK_SCHEDULER"] = cluster.env["PENSTOCK_SCHEDULER"].replace("127.0.0.1", BRIDGE)
        cluster.start("worker", [cluster.worker_bin, "--threads", 1, "--app", self.program], cluster.env)

    def start_server(self):
        # The server refuses root, which may be the only user of this namespace.
        self.server = self.cluster.start("server", [
            "unshare", "--map-user=nobody", SOURCE / "tests/support/postgres.sh", self.cluster.path / "server", "-h", BRIDGE,
            "-c", f"hba_file={self.cluster.path}/hba", "-c", "fsync=off"])
        wait_until(lambda: subprocess.run(["pg_isready", "-qd", DB], check=False).returncode == 0, "PostgreSQL")

    def start(self, shards, copies):
        sql((SOURCE / "examples/billing.sql").read_text())
        self.shards, self.replicas = shards, copies
        self.shops = self.cluster.start("shops", [SOURCE / "examples/billing-orders.sh", self.orders])
        self.wait_for_progress()

    def add_machine(self):
        number = len(self.copies) + 2
        disk = self.cluster.path / f"disk{number}"
        disk.mkdir()
        boot = f"""
            ip link add eth0 type veth peer name veth{number} netns 1
            nsenter --net=/proc/1/ns/net ip link set veth{number} master bridge0 up
            ip address add 10.99.0.{number}/24 dev eth0; ip link set eth0 up; ip link set lo up
            hostname machine{number}; cd; exec "$@" """
        self.copies[number] = self.cluster.start(
            f"machine{number}", ["unshare", "--net", "--uts", "sh", "-ec", boot, "sh", self.program, self.orders, DB, DB, "billing", self.shards],
            {**self.cluster.env, "HOME": str(disk), "TMPDIR": str(disk)})

    def supervise(self):
        """Replaces copies that have exited, as an engine does. On a very busy machine, any copy may lose its lock."""
        for number, copy in self.copies.items():
            assert copy.process.poll() is None or number in self.broken or "has lost the lock" in copy.log(), copy.name
        for _ in range(self.replicas - sum(copy.process.poll() is None for copy in self.copies.values())):
            self.add_machine()

    def wait_for_progress(self):
        """Waits until each shop has the bills of an order that is made after this call."""
        def has_newer_bills():
            self.supervise()
            rows = dict(row.split("|") for row in sql("select split_part(account, '-', 1), count(*) from bills group by 1"))
            return len(rows) == 16 and all(int(count) > made.count(f'"{shop}-') for shop, count in rows.items())
        made = self.all_orders()
        wait_until(has_newer_bills, "new bills of all shops")

    def holder(self, shard):
        return int(re.match(r"machine(\d+):", sql(f"select holder from penstock_states where shard = {shard % self.shards}")[0])[1])

    def all_orders(self):
        return "".join(path.read_text() for path in sorted(self.orders.glob("*/*.jsonl")))

    def complete_table(self, database=DB):
        wanted = bills_of(self.all_orders())
        wait_until(lambda: len(set(sql(BILLS, database))) >= len(wanted), "all bills")
        rows = sorted(sql(BILLS, database))
        assert rows == wanted, (len(rows), len(wanted), sorted(set(rows) ^ set(wanted))[:10])
        return rows

    def overview(self):
        with urllib.request.urlopen(self.cluster.dashboard + "/api/v2/overview", timeout=10) as answer:
            return json.load(answer)

    def wait_for_dashboard(self, shards, standbys):
        def is_complete():
            self.supervise()
            shown = self.overview()
            counts = [(sum(bool(one["stream"]) for one in group["shards"]), len(group["standbys"])) for group in shown["copies"]]
            return counts == [(shards, standbys)] and len(shown["streams"]) == shards and not any(one["needs_attention"] for one in shown["ended"])
        try:
            wait_until(is_complete, "the dashboard to show all copies and no alarm")
        finally:
            print(self.overview()["copies"], *self.overview()["ended"], sep="\n")

    def lose_machine(self, shard):
        number = self.holder(shard)
        self.broken.add(number)
        self.copies[number].kill()
        self.copies[number].wait()
        shutil.rmtree(self.cluster.path / f"disk{number}")

    def come_back_late(self, shard, leave, come_back):
        """Both commands get the number of the machine and the process id."""
        number = self.holder(shard)
        copy = self.copies[number]
        run(leave.format(number=number, pid=copy.pid))
        wait_until(lambda: self.supervise() or self.holder(shard) != number, "a takeover")
        self.wait_for_progress()
        its_writes = f"select count(*) from writes where machine = '10.99.0.{number}'"
        before = sql(its_writes)
        run(come_back.format(number=number, pid=copy.pid))
        assert copy.wait() == 1 and "has lost the lock" in copy.log()
        assert sql(its_writes) == before != ["0"]

    def restart_server(self, how):
        self.server.kill(how)
        self.server.wait()
        self.start_server()
        self.wait_for_progress()


def survive_all_faults(site, shards, copies):
    site.start(shards, copies)
    sql(AUDIT)
    site.lose_machine(0)
    site.wait_for_progress()
    site.come_back_late(1, "kill -STOP {pid}", "kill -CONT {pid}")
    site.come_back_late(2, "ip link set veth{number} nomaster", "ip link set veth{number} master bridge0")
    site.restart_server(signal.SIGINT)
    site.lose_machine(3)
    site.restart_server(signal.SIGQUIT)  # a crash during the takeover
    site.wait_for_dashboard(shards, copies - shards)
    site.shops.kill(signal.SIGTERM)
    site.shops.wait()

    calm = DB + "_calm"
    sql("create database postgres_calm")
    sql((SOURCE / "examples/billing.sql").read_text(), calm)
    site.cluster.start("undisturbed", [site.program, site.orders, calm, site.cluster.path / "calm.db"], site.cluster.env)
    assert site.complete_table(calm) == site.complete_table()
    assert not any("has keys that" in copy.log() for copy in site.copies.values())


def a_standby_survives_all_faults(cluster):
    survive_all_faults(Site(cluster), shards=1, copies=2)


def four_shards_on_six_copies_survive_all_faults(cluster):
    survive_all_faults(Site(cluster), shards=4, copies=6)


def the_dashboard_shows_takeovers_split_keys_and_vacant_shards(cluster):
    """Writes screenshots into the folder PENSTOCK_SCREENSHOTS, if that is set."""
    def shows(selector, text, picture=None):
        wait_for(browser, f"document.querySelector({selector!r})?.innerText.includes({text!r})", text)
        if picture and "PENSTOCK_SCREENSHOTS" in os.environ:
            write_screenshot(browser, f"{os.environ['PENSTOCK_SCREENSHOTS']}/{picture}.png", False)

    site = Site(cluster)
    site.start(shards=4, copies=6)
    browser = Browser()
    try:
        browser.open_page()
        browser.call("Emulation.setDeviceMetricsOverride", width=1280, height=800, deviceScaleFactor=1, mobile=False)
        browser.call("Page.navigate", url=cluster.dashboard + "/")
        shows(".copies", "4 shards, 2 standbys")
        first = site.holder(2)
        site.lose_machine(2)
        site.replicas = 5
        site.wait_for_dashboard(4, 1)
        shows(".copies", f"from machine{first}:", "takeover")
        penstock = f"'{cluster.scheduler_bin.parent}/penstock' {{}} --dashboard {cluster.dashboard}"
        streams = run(penstock.format("streams"))
        assert re.search(r"billing +2 +machine\S+ +.* ago\n.*\nbilling +standby", streams), streams
        own_dashboard = f"nsenter --net --target {site.copies[site.holder(2)].pid} curl -s --noproxy '*' 127.0.0.1:8787/api/v2/overview"
        wait_until(lambda: f'"previous":"machine{first}:' in run(own_dashboard), "the takeover on the copy's own dashboard")

        for shop in site.orders.iterdir():
            (shop / "mixed.jsonl").write_text("".join(f'{{"account": "all-{n}", "cents": 1}}\n' for n in range(50)))
        shows(".copies", "'balances' has keys that shard")
        active = [site.holder(shard) for shard in range(4)]
        stop(*(copy for number, copy in site.copies.items() if number not in (first, *active)), site.copies[active[1]])
        shows(".news .bad", "No instance runs shard 1 of billing", "vacant")
        assert "No instance runs shard 1" in run("! " + penstock.format("status"))
        browser.evaluate("document.querySelector('.copies a').click()")
        shows(".stream-head h1", "orders, shard 0")
        shows(".copies", "no instance", "shard")
        check_quiet(browser, cluster.dashboard)
    finally:
        browser.close()


def the_commands_of_the_manual_work(cluster):
    site = Site(cluster)
    blocks = re.findall(r"```sh\n(.*?)```", (SOURCE / "docs/operate/several-machines.md").read_text(), re.S)
    (cluster.path / "examples").symlink_to(SOURCE / "examples")
    os.mkfifo(cluster.path / "keyboard")
    shell = cluster.start("shell", ["bash", "-e", cluster.path / "keyboard"],
                          {**cluster.env, "DB": DB, "PATH": f"{site.program.parent}:{cluster.env['PATH']}"})
    with open(cluster.path / "keyboard", "w", buffering=1, encoding="utf8") as keyboard:
        keyboard.write(f"cd {cluster.path}; trap 'kill $(jobs -pr); wait' EXIT\n")
        for step, (block, copies) in enumerate(zip(blocks, [None, (1, 1), (4, 2), (4, 2)], strict=True)):
            keyboard.write(f"{block}echo step {step} >&2\n")
            shell.wait_for_log(f"step {step}")
            if copies:
                site.wait_for_dashboard(*copies)
            site.wait_for_progress()
            rows = sql(BILLS)
            assert len(rows) == len(set(rows)) and set(rows) <= set(bills_of(site.all_orders()))
    assert shell.wait() == 0
    assert "balances" in shell.out() and shell.out().count("billing4") == 4


if __name__ == "__main__":
    main(globals())
