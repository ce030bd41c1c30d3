"""Runs table_writer with the constraints, migrations and hosts that real databases have."""

import json
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
from standby_test import SERVER, Process, wait_until  # noqa: E402 (after the setting above)

COLUMNS = "(id bigint, ref bigint, note text)"
KEYED = "(id bigint primary key, ref bigint, note text)"
OUTAGE = "waits for the end of an outage"
AS_SERVER = ["--reuid", "nobody", "--regid", "nogroup", "--clear-groups"] if os.getuid() == 0 else []


def gone(key, ref=None):
    return key, ref, None, True


class Server:
    def __init__(self, add_cleanup):
        self.folder = pathlib.Path(tempfile.mkdtemp())
        self.db = f"host={self.folder} port=5432 user=postgres dbname=postgres"
        add_cleanup(shutil.rmtree, self.folder)
        add_cleanup(self.stop)
        self.start()

    def start(self, *options):
        self.process = subprocess.Popen([SERVER, self.folder, "-F", *options])
        wait_until(lambda: subprocess.call(["pg_isready", "-qd", self.db]) == 0)

    def stop(self):
        self.process.send_signal(signal.SIGINT)
        self.process.wait()

    def sql(self, text):
        words = ["psql", "-XAtq", "-F,", "-R;", self.db, "-c", "set client_min_messages = error; " + text]
        return subprocess.check_output(words, text=True).strip()


class Sink(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = Server(cls.addClassCleanup)
        cls.db, cls.sql = cls.server.db, cls.server.sql

    def setUp(self):
        self.sql("drop schema public cascade; create schema public")
        self.folder = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.folder)
        self.addCleanup(os.chdir, "/")
        os.chdir(self.folder)

    def add(self, rows, table="t"):
        with open("in.jsonl", "a") as file:
            for row in rows:
                cells = zip(("id", "ref", "note", "gone"), row if isinstance(row, tuple) else (row,), strict=False)
                print(json.dumps({"table": table, "change": {"gone": False, **dict(cells)}}), file=file)

    def spawn(self, *words):
        process = Process(words, self.folder)
        self.addCleanup(process.end, signal.SIGKILL)
        return process

    def start(self, *words, env=(), **options):
        named = [f"{name}={value}" for name, value in {"db": self.db, **options}.items()]
        return self.spawn("env", *env, os.environ["TABLE_WRITER"], *words, *named)

    def write(self, *words, status=0, **options):
        job = self.start(*words, **options)
        self.assertEqual(job.wait(120), status, job.log())
        return job.log()

    def count(self, table="t"):
        return int(self.sql(f"select count(*) from {table}"))

    def expect(self, rows, failed=(), table="t"):
        """`rows` is their number or their text."""
        letters = pathlib.Path("bad.jsonl").read_text().splitlines() if os.path.exists("bad.jsonl") else []
        self.assertEqual(sorted(json.loads(line)["element"]["id"] for line in letters), list(failed), letters[:3])
        self.assertEqual(self.count(table) if isinstance(rows, int) else self.sql(f"table {table} order by 1"), rows)

    # ---- a row is blamed only for its own fault ----

    def test_rows_wait_for_the_sink_of_their_parents(self):
        for words in [], ["plain"], ["max_rows=40"]:
            self.setUp()
            self.sql(f"""create table t {KEYED}; create table child (like t, foreign key (id) references t);
                create function door() returns trigger language plpgsql as 'begin
                  while not (select is_called from attempts) loop perform pg_sleep(0.05); end loop; return null; end';
                create sequence attempts; alter table child add attempt int default nextval('attempts');
                create trigger door after insert on t execute function door()""")
            for key in range(100):
                self.add([key] if key != 7 else [])
                self.add([key], "child")
            self.write(*words, append="child", keyed="t")
            self.expect(99, [7], "child")

    def test_rows_stay_in_the_outbox_if_the_sink_of_their_parents_has_stopped(self):
        self.sql(f"""create table t {KEYED}; create table child (like t, foreign key (id) references t);
            create function broken() returns trigger language plpgsql as 'begin delete from missing; return null; end';
            create trigger broken after insert on t execute function broken()""")
        self.add([1])
        self.add([1], "child")
        self.assertIn('"missing" does not exist', self.write(append="t child", status=1))
        self.sql("drop trigger broken on t")
        self.write(append="t child")
        self.expect(1, [], "child")

    def test_only_a_cascade_into_the_table_of_another_sink_causes_a_warning(self):
        self.sql(f"create table t {KEYED}; create table child (like t, foreign key (id) references t on delete cascade)")
        self.add([1])
        self.assertNotIn("cascade", self.write("plain", keyed="t"))
        self.assertIn("cascade to the table of another sink", self.write("plain", keyed="t", append="child"))

    def test_two_sinks_that_wait_for_each_other_write_all_good_rows(self):
        self.sql(f"""create table t {KEYED}; create table child {KEYED}; alter table child add foreign key (ref) references t;
                     insert into t values (1), (3); insert into child values (10, 1), (30, 3)""")
        self.add([gone(3), 2])
        self.add([(99, 9), (10, 2)], "child")
        self.add([gone(1), (1, 0, "again")])
        for _ in range(2):
            self.write(keyed="child t")
            self.expect("1,0,again;2,,;3,,", [3, 99])
            self.expect("10,2,;30,3,", [3, 99], "child")

    def test_a_unique_value_moves_from_one_row_to_another(self):
        self.sql(f"create table t {KEYED}; create unique index on t (note); insert into t values (1, 0, 'a')")
        self.add([(1, 0, "b"), (2, 0, "a"), (3, 0, "a"), (1, 1, "b"), (1, 2, "\0")])
        self.write(keyed="t")
        self.expect("1,1,b;2,0,a", [1, 3])

    def test_a_deferred_key_may_refer_to_later_rows(self):
        self.sql(f"create table t {KEYED}; alter table t add foreign key (ref) references t initially deferred")
        self.add((key, 599) for key in range(600))
        self.write(keyed="t")
        self.add([(700, 705), (701, 702), (702, 999), (703, 704), (704, 700), (705, 700)])
        self.write(keyed="t")
        self.expect(604, [701, 702])

    def test_rows_that_are_valid_only_together_survive_a_bad_neighbour(self):
        self.sql(f"""create table t {COLUMNS}; create function balance() returns trigger language plpgsql as $$ begin
              if (select sum(ref) from t where id = new.id) <> 0 then raise 'unbalanced'; end if; return null; end $$;
            create constraint trigger balance after insert on t initially deferred for each row execute function balance()""")
        self.add((key, amount) for key in range(9) for amount in (5, -2, -3) if (key, amount) != (4, -3))
        self.write(append="t")
        self.expect(24, [4, 4])

    def test_a_fault_of_the_table_is_an_outage(self):
        serial = "; alter table t add n serial primary key; "
        full = serial + "select setval('t_n_seq', 2147483640); "
        widen = "alter sequence t_n_seq as bigint; "
        for fault, repair in [
            (full, "alter table t alter n type bigint; " + widen),
            (full + widen, "alter table t alter n type bigint"),
            (serial + "alter table t alter n set default 1", "alter table t drop n"),
            ("; alter table t add shop int check (shop is not null)", "alter table t alter shop set default 1"),
            ("partition by range (id); create table a partition of t for values from (0) to (10)",
             "create table b partition of t default"),
            ("partition by range (id); create table a partition of t for values from (50) to (60)",
             "create table b partition of t default"),
        ]:
            with self.subTest(fault):
                self.setUp()
                self.sql(f"create table t {COLUMNS} {fault}")
                self.add(range(20))
                job = self.start(append="t").says(OUTAGE)
                self.sql(repair)
                self.assertEqual(job.wait(60), 0, job.log())
                self.expect(20)

    def test_a_row_before_the_oldest_partition_fails_alone(self):
        self.sql(f"create table t {COLUMNS} partition by range (ref); create table a partition of t for values from (5) to (9)")
        self.add([(1, 4), (2, 5), (3, None)])
        self.assertIn("no partition", self.write(append="t"))
        self.expect(1, [1, 3])

    def test_a_slow_stream_fails_a_lone_row_and_waits_for_a_migration(self):
        self.sql(f"create table t {COLUMNS}; alter table t add check (id > 0)")
        self.add([0])
        job = self.start("tail", append="t", every=50)
        wait_until(lambda: os.path.exists("bad.jsonl") and os.path.getsize("bad.jsonl"))
        self.sql("alter table t add shop int not null")
        self.add([1])
        job.says(OUTAGE).says("'shop' is NOT NULL")
        self.sql("alter table t alter shop set default 1")
        wait_until(self.count)
        self.expect(1, [0])

    def test_a_value_that_its_type_cannot_parse_fails_alone(self):
        for kind, good in ("ltree", "a.b"), ("regclass", "t"):
            self.setUp()
            self.sql(f"create extension ltree; create table t (id bigint, ref bigint, note {kind})")
            self.add([(1, 0, good), (2, 0, "a..b"), (3, 0, good)])
            self.write(append="t")
            self.expect(2, [2])

    def test_a_new_type_of_a_column_gets_no_text_of_the_old_one(self):
        self.sql(f"create table t {COLUMNS}")
        self.add([1])
        job = self.start("tail", append="t", every=50)
        wait_until(self.count)
        self.sql("alter table t alter ref type interval using ref * interval '1 ms'")
        self.add([(2, 1500)])
        self.assertEqual(job.says("does not fit the member 'ref'").wait(60), 1)
        self.expect(1)

    def test_it_warns_if_all_rows_fail(self):
        self.sql(f"create table t {COLUMNS}; alter table t add check (id < 0)")
        self.add(range(100))
        self.assertIn("has refused all of the last 100 rows", self.write(append="t"))

    def test_the_table_behind_a_view_is_checked(self):
        self.sql("""create table base (old int, shop int not null, a bigint not null, b bigint not null, note varchar(5));
                    alter table base drop old; create view t as select b as ref, a as id, note from base""")
        self.add([(1, 1), (2, None)])
        self.assertIn("'shop' is NOT NULL", self.write(append="t", status=1))
        self.sql("alter view t rename to v; create view t as table v; alter table base alter shop set default 1")
        self.write(append="t")
        self.expect(1, [2])

    # ---- deletions ----

    def test_upserts_and_deletions_keep_their_order(self):
        self.sql(f"create table t {KEYED}; alter table t add mark text; insert into t values (1, 0, 'a', 'old')")
        self.add([gone(1), (1, 0, "b"), 2, gone(2), gone(9), 3, (3, 0, "throw", True)])
        self.assertIn("'gone' has no column", self.write("function", keyed="t"))
        self.expect("1,0,b,;3,,,", [3])
        self.sql("insert into t values (9)")
        self.write(keyed="t")
        self.expect("1,0,b,;3,,,;9,,,", [3])
        self.assertIn("deleted needs a key", self.write(keyed="t", key="", status=3))

    def test_a_deletion_finds_a_rounded_key_but_no_cut_one(self):
        self.sql("create table t (id numeric(5, -1), ref bigint, note varchar(2), primary key (id, note))")
        self.add([(11, 0, "ab"), (20, 0, "ab"), (11, 0, "ab", True), (20, 0, "abc", True)])
        self.write(keyed="t", key="id note")
        self.expect("20,0,ab")

    def test_each_deletion_happens_once_despite_kills(self):
        self.sql(f"""create table t {KEYED}; create table history (id bigint);
            create function note() returns trigger language plpgsql as 'begin insert into history values (old.id); return null; end';
            create trigger note after delete on t for each row execute function note()""")
        chance, table, deletions = random.Random(1), {}, 0
        for step in range(2000):
            key = chance.randrange(30)
            if chance.random() < 0.3:
                self.add([gone(key)])
                deletions += table.pop(key, None) is not None
            else:
                self.add([(key, step)])
                table[key] = step
        for goal in 20, 150, 300:
            job = self.start("tail", keyed="t", max_rows=30, every=50)
            wait_until(lambda goal=goal: self.count("history") >= goal, job.log)
            job.end(signal.SIGKILL)
        self.write(keyed="t")
        self.expect(";".join(f"{key},{step}," for key, step in sorted(table.items())))
        self.assertEqual(self.count("history"), deletions)

    # ---- the conditions of "exactly once" ----

    def test_null_in_a_key(self):
        self.sql(f"create table t {COLUMNS}; create unique index on t (id, ref)")
        self.add([1])
        self.assertIn("NULL in its key, so it is appended", self.write(keyed="t", key="id ref"))
        self.add([2])
        self.write("at_once", keyed="t", key="id ref")
        self.sql("create unique index on t (ref, id) nulls not distinct")
        self.add([3, (3, None, "new"), gone(1)])
        self.write("at_once", keyed="t", key="id ref")
        self.expect("3,,new", [2])

    def test_a_row_with_null_in_its_key_is_written_once_after_the_last_snapshot(self):
        self.sql(f"create table t {COLUMNS}; create unique index on t (id, ref)")
        self.add([1, (2, 2)])
        for _ in range(2):
            self.write("flushed", keyed="t", key="id ref")
            self.expect(2)

    def test_it_warns_of_unlogged_and_foreign_tables(self):
        self.sql(f"""create table t {COLUMNS} partition by list (id); create unlogged table a partition of t default;
            create extension postgres_fdw; create table far {COLUMNS};
            create server s foreign data wrapper postgres_fdw options (host '{self.server.folder}', port '5432');
            create user mapping for postgres server s options (user 'postgres');
            create foreign table b partition of t for values in (2) server s options (table_name 'far')""")
        self.add([1, 2])
        self.assertRegex(self.write(append="t"), "(?s)is unlogged.*is foreign")
        self.expect(2)

    def test_a_backup_from_before_the_first_marker_is_an_error(self):
        self.sql(f"create table t {COLUMNS}")
        self.add([1])
        job = self.start("tail", append="t", every=50)
        wait_until(self.count)
        self.sql("drop table penstock_markers; truncate t")
        self.add([2])
        self.assertEqual(job.wait(60), 1)
        self.assertIn("has lost its marker", self.write(append="t", status=1))
        self.assertIn("If rows were waiting in its outbox, they are lost", self.write(append="t", forget="t"))

    def test_it_warns_if_only_the_table_has_been_replaced(self):
        self.sql(f"create table t {COLUMNS}")
        self.add([1])
        self.write(append="t")
        self.sql("delete from penstock_markers where id like '%:table'")  # as older programs leave it
        self.assertNotIn("created again", self.write(append="t"))
        self.sql(f"drop table t; create table t {COLUMNS}")
        self.assertIn("created again", self.write(append="t"))

    # ---- connections ----

    def test_it_passes_over_a_replica(self):
        replica = Server(self.addCleanup)
        replica.stop()
        (replica.folder / "data/standby.signal").touch()
        replica.start()
        self.sql(f"create table t {COLUMNS}")
        self.add([1])
        self.write(append="t", db=f"{self.db} host={replica.folder},{self.server.folder}")
        self.expect(1)

    def test_it_passes_over_a_silent_host_after_the_configured_timeout(self):
        self.sql(f"create table t {COLUMNS}")
        self.add([1])
        with socket.create_server(("127.0.0.1", 0)) as silent:
            hosts = [f"host=127.0.0.1,{self.server.folder}", f"port={silent.getsockname()[1]},5432", "user=postgres"]
            pathlib.Path("services").write_text("\n".join(["[shop]", *hosts, "connect_timeout=2", ""]))
            for db, setting in (" ".join(hosts), "PGCONNECT_TIMEOUT=2"), ("service=shop", "PGSERVICEFILE=services"):
                self.assertIn("no answer within 2 s", self.write("plain", append="t", db=db, env=[setting, "PENSTOCK_LOG_LEVEL=info"]))
        self.expect(2)

    def pooler(self):
        folder = self.server.folder
        (folder / "users").write_text('"postgres" "right"\n')
        (folder / "pooler.ini").write_text("\n".join([
            "[databases]", f"postgres = {self.db} pool_mode=transaction", "[pgbouncer]", f"unix_socket_dir = {folder}",
            "listen_port = 6432", "auth_type = md5", f"auth_file = {folder}/users", ""]))
        self.spawn(*AS_SERVER, "/usr/sbin/pgbouncer", folder / "pooler.ini").says("process up")
        return f"{self.db} port=6432 password=right"

    def test_it_names_the_holder_of_a_lock_also_through_a_pooler(self):
        self.sql(f"create table t {COLUMNS}")
        holder = self.spawn("psql", "-X", f"{self.db} application_name=forgotten")
        holder.stdin.write("begin; lock t;\n")
        holder.says("LOCK TABLE")
        self.add([1])
        jobs = []
        for number, db in enumerate((self.db, self.pooler())):
            os.chdir(shutil.copytree(self.folder, self.folder / str(number)))
            jobs.append(self.start(append="t", db=db))
        for job in jobs:
            job.says("for a lock on t. It is blocked by process").says("application forgotten, idle in transaction")
        holder.end()
        self.assertEqual([job.wait(60) for job in jobs], [0, 0])
        self.expect(2)

    def test_a_wrong_password_at_a_pooler_is_an_error(self):
        self.add([1])
        self.assertIn("authentication failed", self.write(append="t", db=self.pooler() + "-not", status=1))

    def test_the_end_of_an_idle_session_is_no_outage(self):
        self.sql(f"create table t {COLUMNS}")
        self.add([1])
        job = self.start("tail", append="t", every=50)
        idle = "pg_stat_activity where application_name = 'penstock' and state = 'idle' and query = 'COMMIT'"
        wait_until(lambda: self.count() and self.sql(f"select pg_terminate_backend(pid, 30000) from {idle}"))
        self.add([2])
        wait_until(lambda: self.count() == 2)
        self.assertNotIn(OUTAGE, job.log())

    def test_the_stop_before_a_wraparound_is_an_outage(self):
        old = Server(self.addCleanup)
        old.sql(f"create table t {COLUMNS}")
        programs = old.sql("select setting from pg_config where name = 'BINDIR'")
        old.stop()
        subprocess.run(["setpriv", *AS_SERVER, f"{programs}/pg_resetwal", "-x", str(0x7ff00000), old.folder / "data"],
                       check=True, capture_output=True)
        old.start("-b")  # the mode for upgrades, in which no autovacuum ends the stop
        self.add([1])
        self.start("plain", append="t", db=old.db).says(OUTAGE).says("wraparound")


if __name__ == "__main__":
    unittest.main()
