"""Kills a program with persist() again and again, and compares its files with those of an undisturbed run."""
import collections
import itertools
import pathlib
import random
import shutil
import signal
import time

from disk import Disk

Job = collections.namedtuple("Job", "arguments orders longest_delay garbage outputs")  # the first output shows the progress
NODES = Job([], 4000, 3000, 0.02,
            ["totals.txt", "balances.txt", "batches.txt", "pauses.txt",
             "windows.txt", "late.txt", "bad.txt", "rejected.txt"])
BLOCKS = Job(["blocks"], 80_000, 6000, 0.001,
             ["late.txt", "windows.txt", "bad.txt", "lines.txt", "shares.txt", "regions.txt"])
PATIENCE = 60  # seconds; for one run, and for collecting the evidence after the time is over
# Without so many of each, equal files prove too little.
EVIDENCE = {"kills": 5, "restarts that lost lines": 3, "restarts from a later snapshot": 3}


class Damage(AssertionError):
    """The program has failed, or its output is wrong."""


def write_orders(path, job):
    """Some orders are late, some have a negative amount, and some cannot be parsed."""
    chance = random.Random(1)
    with open(path, "w", encoding="utf8") as out:
        for number in range(job.orders):
            delay = chance.randrange(job.longest_delay if chance.random() < 0.05 else 200)
            order = f"{10_000 + 10 * number - delay} {chance.randrange(1000)} {chance.randrange(-20, 1000)}"
            print(f"garbage {number}" if chance.random() < job.garbage else order, file=out)


class Restarts:
    """Runs a job of persisted.cpp on the cluster of `faults`."""

    def __init__(self, faults, seed, job):
        self.arguments, self.outputs = job.arguments, job.outputs
        self.faults, self.cluster = faults, faults.cluster
        self.chance = random.Random(seed)
        self.input = faults.folder / "orders.txt"
        self.folder = pathlib.Path(faults.folder, "job", "files").resolve()
        self.counts = collections.Counter()
        self.disk = None
        write_orders(self.input, job)
        self.clear()
        began = time.monotonic()
        program = self.start()
        self.wait_for(program, program.out)
        self.start_time = time.monotonic() - began
        self.finish(program)
        self.expected = {name: (self.folder / name).read_bytes() for name in self.outputs}
        assert all(self.expected.values()), "the undisturbed run has left a file empty"
        self.full_size = self.size()
        # These faults hit while the program runs, or at the same time as its kill.
        self.others = itertools.cycle([faults.kill_worker, None, faults.kill_scheduler, None, faults.kill_worker, None])

    def clear(self):
        shutil.rmtree(self.folder.parent, ignore_errors=True)
        self.folder.mkdir(parents=True)

    def start(self):
        command = [self.cluster.demo_bin, self.cluster.address, self.input, self.folder, *self.arguments]
        return self.cluster.start("persisted", command, self.disk.environment if self.disk else None)

    def size(self):
        path = self.folder / self.outputs[0]
        return path.stat().st_size if path.exists() else 0

    def wait_for(self, program, condition):
        """Also returns when the program exits."""
        end = time.monotonic() + PATIENCE
        while not condition() and program.process.poll() is None:
            assert time.monotonic() < end, f"the program is stuck:\n{program.log()}"
            time.sleep(0.002)

    def finish(self, program, *also_good):
        """Returns the exit code."""
        status = program.wait(PATIENCE)
        self.cluster.started.remove(program)  # another process may get its number
        if status not in (0, *also_good):
            raise Damage(f"the program exited with {status}:\n{program.log()}")
        return status

    def run_and_kill(self, most_bytes):
        """Kills the program while it starts, or after a random amount of output. Returns the exited process."""
        program = self.start()
        other = None
        if self.chance.random() < 0.2:
            time.sleep(self.chance.uniform(0.5, 1) * self.start_time)
        else:
            self.wait_for(program, program.out)
            self.write_some(program, most_bytes / 2)
            other = next(self.others)
            if other and self.chance.random() < 0.5:
                other()
                other = None
            self.write_some(program, most_bytes / 2)
        program.kill()
        if other:
            other()
        self.finish(program, -signal.SIGKILL)
        return program

    def write_some(self, program, most_bytes):
        goal = self.size() + self.chance.uniform(1, most_bytes)
        self.wait_for(program, lambda: self.size() >= goal)

    def job(self, power, ignored=""):
        """Runs the job from its start to its end, with many kills."""
        self.clear()
        self.disk = Disk(self.cluster.build, self.folder, ignored) if power else None
        saved = written = 0  # bytes in the last snapshot, and at the last kill
        most_bytes = self.full_size / 4
        while True:
            program = self.run_and_kill(most_bytes)
            if program.out():
                kept = int(program.out())
                if kept < saved:
                    raise Damage(f"a run continued at byte {kept} of {self.outputs[0]}, after an earlier one at {saved}")
                self.counts["restarts that lost lines"] += kept < written
                self.counts["restarts from a later snapshot"] += saved < kept < self.full_size
                # A slow disk may need longer for a snapshot.
                most_bytes = self.full_size / 4 if kept > saved else most_bytes * 1.3
                saved, written = kept, self.size()
            if program.process.returncode == 0:
                break
            self.counts["kills"] += 1
            self.counts["kills during the start"] += not program.out()
            if self.disk and (dice := self.chance.random()) < 0.8:  # otherwise, a later loss can drop older writes
                self.counts["losses of power that changed files"] += self.disk.lose_power(
                    self.chance if dice < 0.4 else None) > 0
        self.compare()

        # The last snapshot is on the disk when the program exits. The open windows come after it, and are written again.
        if self.disk:
            self.disk.lose_power()
        program = self.start()
        self.finish(program)
        if int(program.out()) != self.full_size:
            raise Damage(f"the last snapshot has {program.out().strip()} of {self.full_size} bytes of {self.outputs[0]}")
        self.compare()
        self.counts["jobs"] += 1
        self.counts["identical lines"] += sum(text.count(b"\n") for text in self.expected.values())

    def compare(self):
        for name, expected in self.expected.items():
            lines = itertools.zip_longest((self.folder / name).read_bytes().split(b"\n"), expected.split(b"\n"))
            for number, (found, wanted) in enumerate(lines, 1):
                if found != wanted:
                    raise Damage(f"line {number} of {name} is {found}, but {wanted} in the undisturbed run")

    def test(self, kind, seconds):
        """Runs jobs until the time is over and there is enough evidence."""
        power = kind == "power"
        needed = collections.Counter({**EVIDENCE, "losses of power that changed files": 3 * power})
        self.counts = collections.Counter(jobs=0)
        end = time.monotonic() + seconds
        while (missing := needed - self.counts) or time.monotonic() < end:
            assert time.monotonic() < end + PATIENCE, f"the test has not caused enough of these: {', '.join(missing)}"
            self.job(power)
        print(f"{kind}: " + ", ".join(f"{count} {what}" for what, count in self.counts.items()), flush=True)
        if power:
            self.expect_damage_without_syncs_of(self.outputs[0])

    def expect_damage_without_syncs_of(self, name):
        try:
            self.job(power=True, ignored=name)
        except Damage as damage:
            if name not in str(damage):
                raise
            print(f"power: without the syncs of {name} the test fails, as it must", flush=True)
        else:
            raise AssertionError(f"the test passes without the syncs of {name}, so it does not drop unsynced data")
