"""Runs copies of counting_copy with a real PostgreSQL and PgBouncer, and kills, freezes and restarts them."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

SERVER = pathlib.Path(__file__).resolve().parents[2] / "support/postgres.sh"
SHORT_MS = 2000
LONG_MS = 600_000
WRONG_ROWS = """select count(*) from (select *, row_number() over (partition by shard order by number) as n from totals) t
                where number <> n or total <> n * (n + 1) / 2"""
# Makes each statement on a table wait while a session has advisory lock 1.
DOOR = """create function door() returns trigger language plpgsql as
            'begin perform pg_advisory_lock_shared(1); perform pg_advisory_unlock_shared(1); return null; end';
          create trigger door after insert on {} execute function door()"""


def wait_until(condition, explain=lambda: ""):
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end, explain()
        time.sleep(0.05)


class Process(subprocess.Popen):
    def __init__(self, words, folder):
        handle, self.path = tempfile.mkstemp(dir=folder)
        super().__init__(["setpriv", "--pdeathsig", "KILL", *map(str, words)], stdin=subprocess.PIPE, stdout=handle,
                         stderr=handle, text=True, bufsize=1)
        os.close(handle)

    def log(self):
        return pathlib.Path(self.path).read_text()

    def says(self, text, times=1):
        wait_until(lambda: self.log().count(text) >= times, lambda: f"no '{text}' in:\n{self.log()[-3000:]}")
        return self

    def freeze(self):
        self.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.pid, os.WSTOPPED)

    def end(self, how=signal.SIGTERM):
        self.send_signal(how)
        self.stdin.close()
        return self.wait(60)


class WithServer(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp())
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.addClassCleanup(cls.stop_server)
        cls.db = f"host={cls.folder} port=5432 user=postgres dbname=postgres"
        cls.server = None

    @classmethod
    def start_server(cls):
        """A crash of this server loses the last commits, unless a session asks for synchronous ones."""
        cls.server = cls.server or subprocess.Popen([SERVER, cls.folder, "-F", "--synchronous_commit=off", "--wal_writer_delay=10s"])
        wait_until(lambda: subprocess.call(["pg_isready", "-qd", cls.db]) == 0)

    @classmethod
    def stop_server(cls, how=signal.SIGQUIT):
        if cls.server:
            cls.server.send_signal(how)
            cls.server.wait()
        cls.server = None

    def setUp(self):
        self.start_server()
        self.sql("""set client_min_messages = error; drop schema public cascade; create schema public;
                    create table totals (shard int, number bigint, total bigint);
                    create table latest (like totals, primary key (shard))""")

    def sql(self, statements):
        return subprocess.check_output(["psql", "-XAtq", self.db, "-c", statements], text=True).strip()

    def start(self, *words):
        process = Process(words, self.folder)
        self.addCleanup(process.end, signal.SIGKILL)
        return process

    def copy(self, output="append", shards=1, timeout=LONG_MS, state=None):
        return self.start(os.environ["COUNTING_COPY"], state or self.db, self.db, output, shards, timeout)

    def session(self, statement):
        session = self.start("psql", "-XAtq", self.db)
        session.stdin.write(f"{statement}; select 'done';\n")
        return session.says("done")

    def grows(self, query="select count(*) from totals", by=30):
        before = int(self.sql(query) or 0)
        wait_until(lambda: int(self.sql(query) or 0) >= before + by)

    def saves(self):
        self.grows("select snapshot from penstock_states", 3)

    def waits_at_door(self):
        wait_until(lambda: self.sql("select count(*) from pg_locks where locktype = 'advisory' and not granted") == "1")

    def ends_well(self, copy):
        self.grows()
        self.assertEqual(copy.end(), 0, copy.log())
        self.assertEqual(self.sql(WRONG_ROWS), "0")

    def wakes_up_too_late(self, copy):
        self.assertEqual(copy.end(signal.SIGCONT), 1, copy.log())
        self.assertRegex(copy.log(), "has lost the lock of 'counts'.* has taken over")


class Standby(WithServer):
    def test_a_standby_takes_over_after_a_kill_and_after_a_stop(self):
        active = self.copy().says("runs 'counts'")
        for how in (signal.SIGKILL, signal.SIGTERM):
            standby = self.copy().says("waits as a standby")
            self.grows()
            active.end(how)
            active = standby.says("takes over 'counts' from").says(f":{active.pid}")
        self.ends_well(active)

    def test_a_signal_ends_a_standby(self):
        self.copy().says("runs")
        for how in (signal.SIGINT, signal.SIGTERM):
            self.assertEqual(self.copy().says("waits as a standby").end(how), 0)

    def test_a_frozen_copy_is_replaced(self):
        old = self.copy(timeout=SHORT_MS)
        self.grows()
        old.freeze()
        new = self.copy().says("takes over")
        self.grows()
        self.wakes_up_too_late(old)
        self.ends_well(new)

    def test_a_replaced_copy_gives_a_plain_sink_no_further_element(self):
        old = self.copy("print", timeout=SHORT_MS).says("result")
        old.freeze()
        before = old.log().count("result")
        self.copy("print").says("result")
        self.wakes_up_too_late(old)
        self.assertLessEqual(old.log().count("result"), before + 1)  # the function may have been running

    def test_a_shared_file_has_each_line_once(self):
        path = self.folder / "shared.txt"
        old = self.copy(path).says("runs")
        new = self.copy(path).says("waits as a standby")
        self.saves()
        self.stop_server()
        old.says("end of an outage").freeze()
        new.freeze()
        self.start_server()
        self.sql("update penstock_states set takeover_after = '0'")
        new.send_signal(signal.SIGCONT)
        self.saves()
        self.wakes_up_too_late(old)
        self.assertEqual(new.end(), 0)
        lines = path.read_text().splitlines()
        self.assertEqual(lines, [f"{n} {n * (n + 1) // 2}" for n in range(1, max(len(lines), 3) + 1)])

    def test_an_open_upsert_neither_blocks_the_new_copy_nor_commits_later(self):
        self.sql(DOOR.format("latest"))
        door = self.session("select pg_advisory_lock(1)")
        old = self.copy("at_once", timeout=SHORT_MS)
        self.waits_at_door()
        old.freeze()
        door.end()
        new = self.copy("at_once").says("takes over")
        self.grows("select number from latest")
        self.assertEqual(new.end(), 0)
        row = self.sql("select xmin, * from latest")
        self.wakes_up_too_late(old)
        self.assertEqual(self.sql("select xmin, * from latest"), row)

    def test_a_holder_that_stalls_within_a_statement_is_replaced(self):
        self.assertEqual(self.copy("print", timeout=SHORT_MS).says("result").end(), 0)
        holder = self.session("select pg_advisory_lock(tableoid::int, id) from penstock_states")
        holder.stdin.write("copy latest from stdin;\n")
        wait_until(lambda: self.sql("select count(*) from pg_stat_progress_copy") == "1")
        self.copy("print").says("result")

    def test_a_snapshot_is_written_again_if_its_connection_breaks(self):
        copy = self.copy().says("runs")
        self.sql(DOOR.format("penstock_pages"))
        door = self.session("select pg_advisory_lock(1)")
        self.waits_at_door()
        self.sql("select pg_terminate_backend(pid) from pg_locks where not granted")
        door.end()
        self.ends_well(copy.says("has the lock of 'counts' again"))

    def test_the_same_copy_goes_on_after_restarts_of_the_server(self):
        active = self.copy().says("runs")
        standby = self.copy().says("waits as a standby")
        for times, how in enumerate((signal.SIGQUIT, signal.SIGINT), 1):
            self.grows()
            standby.freeze()  # the server ends its sessions one by one, so the lock may be free for a moment
            self.stop_server(how)
            standby.send_signal(signal.SIGCONT)
            self.start_server()
            active.says("has the lock of 'counts' again", times)
        self.grows()
        self.assertNotIn("takes over", standby.log())
        wait_until(lambda: self.sql("select count(*) from pg_locks where locktype = 'advisory' and mode = 'ShareLock'") == "1")
        self.saves()
        active.end(signal.SIGKILL)
        self.ends_well(standby.says("takes over"))

    def test_snapshots_are_synchronous_and_a_lost_one_is_noticed(self):
        copy = self.copy("print").says("runs")
        self.saves()
        self.stop_server()
        self.start_server()
        copy.says("has the lock of 'counts' again").freeze()
        self.sql("""select pg_terminate_backend(pid) from pg_locks where locktype = 'advisory';
                    update penstock_states set snapshot = 1""")
        self.assertEqual(copy.end(signal.SIGCONT), 1)
        copy.says("the server has lost snapshot")

    def test_a_signal_ends_copies_during_an_outage(self):
        active = self.copy("print").says("result")
        self.stop_server()
        self.assertEqual(self.copy().says("end of an outage").end(), 0)
        self.assertEqual(active.says("end of an outage").end(), 1)
        active.says("stopped during an outage")

    def test_copies_that_start_together_take_each_shard_once(self):
        copies = [self.copy(shards=3) for _ in range(4)]
        active = [copy for copy in copies if "runs shard" in copy.says("this instance").log()]
        self.assertEqual(len(active), 3)
        self.grows()
        active[0].end(signal.SIGKILL)
        for shard in range(3):
            self.grows(f"select count(*) from totals where shard = {shard}")
        self.assertEqual(self.sql(WRONG_ROWS), "0")

    def test_a_shard_without_a_copy_is_a_warning(self):
        self.copy(shards=3, timeout=SHORT_MS).says("nobody runs shard 1")

    def test_a_pooler_is_refused_unless_it_keeps_sessions(self):
        modes = ("transaction", "statement", "session")
        (self.folder / "pooler.ini").write_text("\n".join([
            "[databases]", *(f"{mode} = {self.db} pool_mode={mode}" for mode in modes),
            "[pgbouncer]", f"unix_socket_dir = {self.folder}", "listen_port = 6432", "auth_type = any", ""]))
        user = ["--reuid", "nobody", "--regid", "nogroup", "--clear-groups"] if os.getuid() == 0 else []
        self.start(*user, "/usr/sbin/pgbouncer", self.folder / "pooler.ini").says("process up")
        for mode in modes[:2]:
            self.assertEqual(self.copy(state=f"{self.db} port=6432 dbname={mode}").says("leads to a pooler").wait(60), 2)
        pooled = f"{self.db} port=6432 dbname=session"
        active = self.copy(state=pooled).says("runs")
        standby = self.copy(state=pooled).says("waits as a standby")
        active.end(signal.SIGKILL)
        self.ends_well(standby.says("takes over"))

    @unittest.skipUnless("PENSTOCK_COMMAND" in os.environ, "the cluster is not built")
    def test_the_command_moves_a_state_to_a_file_and_back(self):
        def state(*words):
            return subprocess.check_output([os.environ["PENSTOCK_COMMAND"], "state", *words], text=True)

        copy = self.copy()
        self.grows()
        self.assertRegex(state(self.db), f"(?s)name: +counts\nrun by: .*:{copy.pid}\n.*totals +accumulate")
        self.ends_well(copy)
        path = self.folder / "moved.db"
        state("copy", self.db, path, "--name", "counts", "--shard", "0")
        self.assertEqual(*(json.loads(state("--json", each))["nodes"] for each in (self.db, path)))
        self.ends_well(self.copy(state=path))
        self.sql("delete from penstock_states")
        state("copy", path, self.db, "--name", "counts")
        self.ends_well(self.copy())


if __name__ == "__main__":
    unittest.main()
