"""Runs shards with an exchange through a failover to an asynchronous replica, behind a small pool, and with a bloated table."""

import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

from reshard_test import WithSales
from standby_test import wait_until

AS_SERVER = ["--reuid", "nobody", "--regid", "nogroup", "--clear-groups"] if os.getuid() == 0 else []
HOUR_MS = 3_600_000


class Failover(WithSales):
    def feed(self, files=8, second=0):
        for _ in range(files):
            self.write([(key, second, 1) for key in range(12)])

    def counts_are_right(self, copies):
        wait_until(lambda: int(self.sql("select count(*) from counts")) >= len(self.sales), lambda: "".join(each.log() for each in copies))
        self.assertEqual(self.rows("counts"), [(key, 0, n + 1) for key in range(12) for n in range(len(self.sales) // 12)])

    def sent_to_first_shard(self):
        return int(self.sql("select sum(sent[1]) from penstock_exchanges join penstock_states on id = state where shard = 1") or 0)

    def save_files(self):
        """Returns the files of the server as a replica would have them now."""
        copy = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, copy)
        self.stop_server(signal.SIGINT)
        subprocess.run(["cp", "-a", self.folder / "data", copy], check=True)
        self.start_server()
        return copy

    def fail_over_to(self, copy):
        self.stop_server()
        shutil.rmtree(self.folder / "data")
        subprocess.run(["cp", "-a", copy / "data", self.folder], check=True)
        self.start_server()

    def read_mail_that_is_lost(self):
        """Returns the first shard, which has read the shuffle data but has taken no snapshot since."""
        reader = self.shard(2, every=HOUR_MS, timeout=5000).says("runs shard 0")
        wait_until(lambda: self.sql("select snapshot from penstock_states where shard = 0") not in ("", "0"))
        replica = self.save_files()
        reader.says("has the lock of shard 0")
        sender = self.shard(2, timeout=5000).says("runs shard 1")
        self.feed(16)
        wait_until(lambda: int(self.sql("select count(*) from penstock_mail where target = 0 and length(bytes) > 100")) > 0)
        looks = "select count(*) from pg_stat_activity where query like 'EXECUTE look%' and query_start > '{}'::timestamptz + '2 s'"
        now = self.sql("select now()")
        wait_until(lambda: self.sql(looks.format(now)) == "2")
        reader.freeze()
        sender.end(signal.SIGKILL)
        self.fail_over_to(replica)
        return reader

    def ends_and_restarts(self, reader):
        self.assertEqual(reader.end(signal.SIGCONT), 1, reader.log())
        self.assertRegex(reader.log(), "the server has lost shuffle data .* Restart the program")
        return self.shard(2, timeout=5000)

    def test_a_copy_ends_if_mail_that_it_has_read_is_lost(self):
        first = self.ends_and_restarts(self.read_mail_that_is_lost())
        self.counts_are_right([first, self.shard(2, timeout=5000)])

    def test_a_copy_ends_if_the_sender_has_replaced_the_lost_mail(self):
        reader = self.read_mail_that_is_lost()
        self.feed(32, second=1)
        holder = self.session("select pg_advisory_lock(tableoid::int, id) from penstock_states where shard = 0")
        sender = self.shard(2, timeout=5000).says("shard 1")
        wait_until(lambda: self.sent_to_first_shard() > 3000)
        holder.end()
        self.counts_are_right([self.ends_and_restarts(reader), sender])

    def test_the_log_names_a_full_pool(self):
        (self.folder / "pooler.ini").write_text("\n".join([
            "[databases]", f"postgres = {self.db} pool_mode=session pool_size=2", "[pgbouncer]", f"unix_socket_dir = {self.folder}",
            "listen_port = 6432", "auth_type = any", ""]))
        self.start(*AS_SERVER, "/usr/sbin/pgbouncer", self.folder / "pooler.ini").says("process up")
        self.feed()
        self.start(os.environ["RESHARDED_COPY"], f"{self.db} port=6432", 2, 100, 5000, "watch", self.input, "tables").says("pool is probably full")

    def test_the_log_names_a_table_that_keeps_the_size_of_a_backlog_and_its_advice_helps(self):
        copies = [self.shard(2).says("runs shard") for _ in range(2)]
        self.feed()
        self.counts_are_right(copies)
        self.sql("""insert into penstock_mail select min(id), 'backlog', 9, n, repeat('x', 1 << 20)::bytea
                    from penstock_states, generate_series(1, 70) n group by n; delete from penstock_mail where node = 'backlog'""")
        copies[0].says("VACUUM FULL penstock_mail")
        self.feed()
        self.sql("vacuum full penstock_mail")
        self.feed()
        self.counts_are_right(copies)
        self.assertLess(int(self.sql("select pg_total_relation_size('penstock_mail')")), 10 << 20)


if __name__ == "__main__":
    unittest.main()
