"""Runs copies that do not fit their state, their servers or each other, with a real PostgreSQL."""

import contextlib
import http.client
import re
import signal
import subprocess
import time
import unittest

from server_answers_test import PUBLISH, Peer, WithPrograms
from standby_test import WithServer, wait_until

TAKEOVER_MS = 3000
SIGNALS = "select count(*) from pg_locks where locktype = 'advisory' and classid = 'penstock_pages'::regclass"


def status_of(copy, path="/ready"):
    address = re.search(r"dashboard http://([\d.:]+)", copy.says("dashboard http").log())[1]
    with contextlib.closing(http.client.HTTPConnection(address, timeout=60)) as link:
        link.request("GET", path)
        return link.getresponse().status


class Copies(WithPrograms, WithServer):
    def job(self, **options):
        return self.shaped(**{"state": self.db, "left": self.files / "in", "tail": 1, **options})

    def becomes_ready(self, copy):
        wait_until(lambda: status_of(copy) == 200, copy.log)
        return copy

    def job_with_state(self, **options):
        """It continues after two lines, and writes no further snapshot."""
        self.append("in", "1 a", "2 b")
        self.assertEqual(self.job(**options).says("2 b").end(), 0)
        return self.becomes_ready(self.job(every=600_000, **options))

    # ---- A standby checks the state. ----

    def test_a_standby_that_fits_becomes_ready_and_changes_nothing(self):
        out = self.files / "out"
        graph = {"file": out, "right": self.append("right", "1 a")}
        active = self.job_with_state(sum="old", **graph)
        self.append("in", "3 c")
        wait_until(lambda: out.read_text().endswith("3 c\n"))
        rows = "select xmin, * from penstock_states; select xmin, checksum from penstock_pages"
        before = self.sql(rows), out.read_text()
        standby = self.becomes_ready(self.job(sum="new", upgrade="works", **graph))
        self.assertEqual((self.sql(rows), out.read_text()), before)
        active.end(signal.SIGKILL)
        self.assertEqual(standby.says("3 c").end(), 0)
        self.assertEqual(out.read_text(), "1 a\n1 a2 b\n<1 a2 b>3 c\n")

    def test_a_standby_with_other_nodes_is_refused_while_the_active_copy_runs(self):
        active = self.job_with_state(sum="old")
        self.assertEqual(self.job(sum="new").says("does not fit").says("another .name than 'job'").wait(60), 2)
        self.append("in", "3 c")
        active.says("result 1 a2 b3 c")

    def test_a_standby_that_cannot_load_the_state_is_not_ready_until_it_can(self):
        self.job_with_state(sum="old")
        standbys = {"no way to convert 1 a2 b": self.job(sum="new", upgrade="throws"),
                    "has ended its process": self.job(sum="new", upgrade="exits"),
                    "is not the one": self.job(sum="old", left=self.append("other/in", "another job's input"))}
        for reason, standby in standbys.items():
            standby.says("a takeover would fail").says(reason)
            self.assertEqual((status_of(standby), status_of(standby, "/health")), (503, 200))
        (self.files / "other/in").write_text("1 a\n2 b\n")
        self.becomes_ready(standbys["is not the one"])

    def test_a_standby_checks_again_when_another_build_has_taken_over(self):
        active = self.job_with_state(sum="old")
        old = self.becomes_ready(self.job(sum="old"))
        old.freeze()
        new = self.becomes_ready(self.job(sum="new", upgrade="works"))
        active.end()
        new.says("takes over")
        self.assertEqual(old.end(signal.SIGCONT), 2)

    def test_a_copy_without_its_database_is_not_ready(self):
        self.assertEqual(status_of(self.job(state=f"{self.db} port=1").says("end of an outage")), 503)

    # ---- The state knows what it belongs to. ----

    def dump(self, *options):
        return subprocess.check_output(["pg_dump", *options, self.db], text=True)

    def restore(self, script):
        """It tries again after a deadlock with a program."""
        words = ["psql", "-X1", "-vON_ERROR_STOP=1", "-f-", self.db]
        wait_until(lambda: subprocess.run(words, input=script, text=True, capture_output=True, check=False).returncode == 0)

    def test_a_restore_stops_the_running_copy_and_the_next_one_continues(self):
        emptying = "truncate penstock_states, penstock_pages, penstock_format, penstock_markers, totals;"
        for first, option in (("", "--clean"), (emptying, "--data-only")):
            copy = self.copy()
            self.grows()
            script = first + self.dump(option)
            self.saves()
            self.restore(script)
            self.assertEqual(copy.wait(60), 1)
            self.ends_well(self.copy())

    def test_nobody_takes_a_restored_state_while_its_holder_has_the_old_table(self):
        graph = {"right": self.append("right", "1 a"), "sum": "sum"}
        old = self.job_with_state(**graph)
        old.freeze()
        self.restore(self.dump("--clean"))
        new = self.becomes_ready(self.job(**graph).says("waits as a standby"))
        self.assertNotIn("takes over", new.log())
        self.assertEqual(old.end(signal.SIGCONT), 1)
        old.says("as when a backup is restored")
        self.append("in", "3 c")
        new.says("result 1 a2 b3 c")

    def test_users_with_schemas_of_their_own_are_warned_unless_they_chose_them(self):
        self.sql("create user ann; create user bob; create schema authorization ann; create schema authorization bob")
        self.addCleanup(self.sql, "set client_min_messages = error; drop schema ann, bob cascade")
        self.append("in", "1 a")
        first = self.job(state=f"{self.db} user=ann").says("result")
        warned = self.job(state=f"{self.db} user=bob").says("in the schema bob, but the schema ann has a state of that name")
        self.assertEqual(warned.says("result").end(), 0)  # before its first result, it would end without a snapshot
        chosen = self.job(state=f"{self.db} user=bob options=-csearch_path=bob").says("continues")
        for copy in (first, chosen):
            copy.end()
            self.assertNotIn("of that name", copy.log())
        self.job().says("in the schema public, but")

    def test_a_snapshot_waits_for_the_replica_although_commits_are_local(self):
        def set_replica(name):
            self.sql(f"alter system set synchronous_standby_names = '{name}'")
            self.sql("select pg_reload_conf()")

        self.copy("print", state=f"{self.db} options=-csynchronous_commit=local").says("result")
        self.addCleanup(set_replica, "")
        set_replica("absent")
        wait_until(lambda: self.sql("select count(*) from pg_stat_activity where wait_event = 'SyncRep'") == "1")

    # ---- Shards compare their keys. ----

    def add_to_folders(self, side, lines, file="first"):
        for folder in range(8):
            self.append(f"{side}/{folder}/{file}", *lines(folder))

    def run_shard(self, **options):
        """Runs the next of two shards to its end. Returns the nodes that it has warned of."""
        copy = self.shaped(state=self.db, shards=2, left=self.files / "left/*/*", right=self.files / "right/*/*",
                           every=600_000, **options)
        self.assertEqual(copy.wait(60), 0, copy.log())
        return set(re.findall(r"'([\w ]+)' has (?:no key|keys that)", copy.log()))

    def test_shards_warn_of_nodes_without_a_key_but_not_of_batches_or_of_keys_that_fit(self):
        for side in ("left", "right"):
            self.add_to_folders(side, lambda folder: [f"{folder} k{folder}"])
        self.assertEqual(self.run_shard(throttle=1), set())
        self.assertEqual(self.run_shard(throttle=1), {"total", "right total", "window", "slice", "pair", "throttle"})

    def test_shards_do_not_warn_of_an_undivided_input(self):
        for side in ("left", "right"):
            self.add_to_folders(side, lambda folder: [f"{folder} k{folder}"])
        self.run_shard(undivided="right")
        self.assertEqual(self.run_shard(undivided="right"), {"total", "window", "slice"})

    def test_shards_do_not_warn_if_only_one_has_elements(self):
        for side in ("left", "right"):
            self.append(f"{side}/0/first", "1 a")
        self.assertEqual(self.run_shard(throttle=1) | self.run_shard(throttle=1), set())

    def test_shards_warn_of_a_join_whose_keys_are_apart_and_in_no_snapshot(self):
        self.add_to_folders("left", lambda folder: [f"{folder}0 k{folder}", f"{folder}5 last{folder}"])
        self.add_to_folders("right", lambda folder: [f"{folder}0 k{folder + 1}", f"{folder}5 last{folder}"])
        self.run_shard()
        self.assertIn("join", self.run_shard())

    def test_shards_compare_the_keys_that_they_have_loaded(self):
        for side in ("left", "right"):
            self.add_to_folders(side, lambda folder: ["1 a"])
        self.run_shard()
        self.run_shard()
        self.sql("update penstock_states set key_sample = ''")
        self.assertEqual(self.run_shard(), set())
        self.assertIn("unique", self.run_shard())

    def test_a_vacant_shard_keeps_the_time_when_the_first_one_began(self):
        before = time.time()
        self.copy("print", shards=2).says("result")
        since = self.sql("select key_sample from penstock_states where snapshot = 0").removeprefix("since ")
        self.assertTrue(before <= int(since) / 1000 <= time.time())

    # ---- A copy that is cut off hands over. ----

    def test_a_copy_whose_sink_is_cut_off_hands_over_to_the_standby_that_is_not(self):
        self.job_with_state().end()
        self.append("in", "1 a")
        closed, later = Peer(self), Peer(self)
        active = self.job(to_tcp=closed.port, takeover=TAKEOVER_MS).says("result")
        bad, good = (self.job(to_tcp=peer.port).says("not ready until it reaches") for peer in (closed, later))
        self.job(to_tcp=Peer(self).listen().port, left=self.append("other/in", "x")).says("a takeover would fail")
        wait_until(lambda: self.sql(SIGNALS) == "1")
        with self.assertRaises(subprocess.TimeoutExpired):
            active.wait(2 * TAKEOVER_MS / 1000)
        self.assertEqual(status_of(good), 503)
        self.assertEqual(later.listen().accept().recv(9), b"1 a\n")
        self.assertEqual(active.says("it hands over to a standby").wait(60), 1)
        self.assertNotIn("takes over", bad.log())

    def test_a_publisher_that_has_handed_over_exits(self):
        self.append("in", "1 a")
        active = self.job(to_mqtt=Peer(self).port, takeover=TAKEOVER_MS).says("result")
        broker = Peer(self).listen()
        self.job(to_mqtt=broker.port)
        self.assertEqual(broker.login().expect(PUBLISH)[7:], b"1 a")
        self.assertEqual(active.wait(60), 1)

    def test_a_subscriber_hands_over_with_all_that_it_has_received(self):
        first, second = Peer(self).listen(), Peer(self).listen()
        active = self.shaped(state=self.db, sum="sum", from_mqtt=first.port, takeover=TAKEOVER_MS)
        first.login().grant(1, 1).deliver("x").socket.close()
        first.link.close()
        standby = self.shaped(state=self.db, sum="sum", from_mqtt=second.port)
        second.login().grant(1, 1).deliver("y")
        standby.says("result xy")
        self.assertEqual(active.wait(60), 1)

    def test_a_copy_keeps_its_state_if_its_server_returns_after_an_offer(self):
        self.append("in", "1 a")
        server = Peer(self)
        self.job(to_tcp=server.port).says("result")
        standby = self.job(to_tcp=Peer(self).listen().port)
        wait_until(lambda: self.sql(SIGNALS) == "2")
        self.assertEqual(server.listen().accept().recv(9), b"1 a\n")
        wait_until(lambda: self.sql(SIGNALS) == "0")
        self.assertNotIn("takes over", standby.log())


if __name__ == "__main__":
    unittest.main()
