#!/usr/bin/env python3
"""Usage: tests/sim/faults.py [--seeds N] [--only WORD] [--check] [BUILD]

Shows that the simulation finds bugs. Plants one fault after the other into a copy of a core or of runs, builds the
simulation with it, and prints how many seeds it took to find the fault. Needs a build of cluster_simulation_test in
BUILD (default: build/dev).

  --seeds N  try this many seeds for each fault (default: 10,000)
  --only W   plant only the faults whose descriptions contain this word
  --check    only check that each fault can still be planted
"""
import argparse
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]

# (what is wrong, file relative to client/core, correct code, wrong code)
FAULTS = [
    ("a retried task goes behind new ones", "outcomes.cpp",
     "      task.attempts = failure.attempt;\n",
     "      task.attempts = failure.attempt;\n      task.position = ledger_.next_id();\n"),
    ("retries are not counted", "outcomes.cpp",
     "      ++task.failed;\n      task.attempts", "      task.attempts"),
    ("a reconnect loses pausing tasks", "core.cpp",
     "  values_.none_stays = false;", "  pauses_.clear();\n  values_.none_stays = false;"),
    ("a lost batch counts as the failure of each task", "outcomes.cpp",
     "  if (failure.kind == FailureKind::kCodeNotAvailable ||", "  if (true ||"),
    ("the tasks of a lost batch travel together again", "outcomes.cpp", "  task.alone = true;\n", ""),
    ("a cancelled task drops the outcomes of its batch", "outcomes.cpp",
     "    if (task == nullptr) continue;  // cancelled\n    if (!std::exchange(observed",
     "    if (task == nullptr) return;\n    if (!std::exchange(observed"),
    ("the rest of an interrupted batch is not sent again", "outcomes.cpp",
     "      send_again(submission.batch[i - 1], *task);\n", ""),
    ("cancelling the last task does not cancel the batch", "tasks.cpp",
     "->wanted == 0) {", "->wanted == 0 && outgoing_.submissions.find(send)->batch.empty()) {"),
    ("two messages are written at once", "sending.cpp",
     "if (!connection_.is_up || connection_.writing) return;", "if (!connection_.is_up) return;"),
    ("tasks that wait for more tasks are never sent", "sending.cpp",
     "  if (!outgoing_.flush_at) outgoing_.flush_at", "  if (outgoing_.flush_at) outgoing_.flush_at"),
    ("the late outcome of a cancelled task is taken", "tasks.cpp",
     "outgoing_.submissions.take(send).batch.empty()", "outgoing_.submissions.find(send)->batch.empty()"),
    ("the value of a cancelled task stays on its worker", "outcomes.cpp",
     "free(std::move(*where), connection_.session);\n    return;", "{}\n    return;"),
    ("an input is freed while a task needs it", "values.cpp",
     "  for (const Input::Part& part : input.parts) ++values_.stored.at(part.value).holds;\n", "  (void)input;\n"),
    ("a lost value is made twice", "stored_state.hpp",
     "std::exchange(state_, State::kBeingMade) == State::kLost ?",
     "std::exchange(state_, State::kBeingMade) != State::kStored ?"),
    ("tasks that wait for a value are not woken", "values.cpp",
     "connection_.session)) resume(waiting, out);", "connection_.session)) (void)waiting;"),
    ("a value is forgotten while it is being made", "values.cpp",
     "if (value.holds > 0 || value.state.state() == StoredState::State::kBeingMade) continue;",
     "if (value.holds > 0) continue;"),
    ("a value that was read is not freed", "values.cpp",
     "    if (value.state.let_go()) free(value.state.where(), value.state.session());\n",
     "    value.state.let_go();\n"),
    ("a new session is expected to know the plans of the last one", "core.cpp",
     "    plan.sent = 0;\n", ""),
    ("outcomes of the last session count in the new one", "core.cpp",
     "  outgoing_ = {};\n", "  outgoing_.tasks.clear();\n  outgoing_.others.clear();\n"),
    ("a worker that lost a broadcast value does not get it again", "broadcasts.cpp",
     "  if (is_new) give(", "  if (is_new && task.missed == 1 && broadcast.waiting.size() == 1) give("),
    ("a broadcast value is forgotten while a worker is given it", "broadcasts.cpp",
     "if (!broadcast.dropped || !broadcast.waiting.empty()) return;", "if (!broadcast.dropped) return;"),
    ("a pinned task fails before its worker is back", "outcomes.cpp",
     "      if (task.plan->terms.worker == nullptr || !reconnected",
     "      if (task.plan != nullptr || task.plan->terms.worker == nullptr || !reconnected"),
    ("a retried element of a run goes behind new ones", "tasks.cpp", "  task.position = event.before.position;\n", ""),
    ("the failure of an element in a run uses up no retry", "../run_task.cpp",
     "{position_, port.failure_of(items[i].bytes)}", "{position_, port.failure_of(items[i].bytes), true}"),
    ("a lost run counts as the failure of each element", "../run_task.cpp", "(failure), true}", "(failure), false}"),
    ("the rest of an interrupted run begins at its first element", "../run_task.cpp",
     "RunValues(inputs).subspan(begun)", "RunValues(inputs).first(elements - begun)"),
    ("the rest of a divided batch is not sent again", "outcomes.cpp", " send_again(batch[i], *task);", " {}"),
    ("a failed task counts as a message", "sending.cpp", "out.end(), is_sent);", "out.end(), [](auto&) { return true; });"),
    ("a deadline does not wake the client", "core.cpp", "  if (!deadlines_.empty() && (!next", "  if (false && (!next"),
    ("a dropped element of a lost run gets a task", "../run_task.cpp",
     "    if (input.empty()) return all.add(std::string_view());  // a filter has dropped the element before\n", ""),
    ("a lost run is not split", "tasks.cpp",
     "  const bool is_run = task.is_run;", "  const bool is_run = false;"),
    ("values overtake a failed element of their run", "../run_cells.cpp",
     "CellPtr cell) {\n  end_values();\n", "CellPtr cell) {\n"),
    ("nothing waits for the parts of a run", "../streams/ordered_queue.cpp",
     "if (!part->settled()) watch(part, 0);", "(void)part;"),
    ("the slots of a run's elements stay taken", "../streams/ticket.cpp",
     "free_slots(freed, bytes)", "free_slots(1, bytes)"),
    ("an element overtakes one that waits at the gate", "gate.cpp",
     "if (!waiting_.empty() || (is_busy && !makes_runs_) ||", "if ((is_busy && !makes_runs_) ||"),
    ("an element overtakes a ready run", "gate.cpp", "} else if (is_busy || ready_ > 0) {", "} else if (is_busy) {"),
    ("the results of a block overtake the open run", "gate.cpp",
     "    end_run(out);\n    ++tickets_;\n    return true;", "    ++tickets_;\n    return true;"),
    ("a mark overtakes a run that another thread passes", "gate.cpp",
     "|| passes_ != Passes::kNothing || !waiting_.empty()) {", "|| !waiting_.empty()) {"),
    ("a watermark overtakes the open run", "gate.cpp",
     "has_watermark_ && open_.elements == 0 &&", "has_watermark_ &&"),
    ("the open run has no time limit", "gate.cpp", "  if (is_reminded_) out.push_back(Step::kRemind);\n", ""),
    ("the gate is woken only once", "gate.cpp", "  is_waking_ = false;\n", ""),
    ("a task waits for a result that the scheduler has not kept", "sending_ahead.cpp",
     "  } else if (task.edges) {", "  } else if (task.edges && !task.has_key) {"),
    ("a stored value is freed while a blocked task needs it", "dependencies.cpp", "    ++held.holds;\n", ""),
    ("a result is pinned without a word to the scheduler", "pinned_results.hpp", " news_.pinned.push_back(key);", " {}"),
    ("a waiting entry needs no slot", "gate.cpp", "(has_room(waiting_.front()) && is_in_pace())", "is_in_pace()"),
]
# Each of these breaks one of the rules in scheduler/README.md. The files are relative to scheduler/core.
SCHEDULER_FAULTS = [
    ("rule 1: a task does not wait for a worker that may return", "standings.cpp",
     "    if (meets(worker.kit, requirement.kit)) consider(", "    if (worker.kit.modules.empty()) consider("),
    ("rule 1: a failure counts on a worker that was told to stop", "tasks.cpp",
     "if (worker->leaving && !task->is_pinned() && has_raised(event))", "if (false)"),
    ("rule 2: a suspected worker gets no trials", "standings.cpp",
     "takes_trial || standing == Standing::kSuspected || ", "takes_trial || "),
    ("rule 3: long tasks take the threads of a client that pauses", "shares.cpp",
     "return claimed == 0 ||", "return claimed >= 0 ||"),
    ("rule 3: pinned tasks do not wait for their turn", "pinned.cpp",
     "if (is_users && (worker->pool == nullptr || task.lane->requirement->includes(worker->pool))) {",
     "if (is_users && worker->pool == nullptr) {"),
    ("rule 4: interrupted tasks cause no warning", "lifetimes.cpp",
     "task.interruptions >= kSuspiciousInterruptions", "task.interruptions < kSuspiciousInterruptions - 3"),
    ("a worker gets tasks that it cannot finish", "lifetimes.cpp",
     "expected_run(lane) < time_left;", "expected_run(lane) < time_left || true;"),
]
TESTS = {"client": "*DespiteAllFaults", "scheduler": "*DespiteAllTroubles"}
CORES = {"client": FAULTS, "scheduler": SCHEDULER_FAULTS}


def planted(part, fault, folder):
    """Copies the client or the scheduler into the folder, with the fault. Returns the sources to compile again."""
    _, name, correct, wrong = fault
    target = folder / part / "core"
    shutil.rmtree(target.parent, ignore_errors=True)
    shutil.copytree(ROOT / part, target.parent)
    text = (target / name).read_text()
    if text.count(correct) != 1:
        sys.exit(f"faults.py: {part}/core/{name} contains this {text.count(correct)} times, not once:\n{correct}")
    (target / name).write_text(text.replace(correct, wrong))
    return [target / name] if name.startswith("..") else sorted(target.glob("*.cpp"))


class Build:
    """Builds the simulation again with another core, with the commands of an existing build."""

    def __init__(self, folder):
        self.folder = folder
        commands = json.loads((folder / "compile_commands.json").read_text())
        core = next(each for each in commands if "penstock_client.dir" in each["command"])
        self.compile = re.sub(r"^\S*ccache ", "", core["command"]).split(" -o ")[0]

    def link(self, program, core, output):
        steps = subprocess.run(["ninja", "-t", "commands", program], cwd=self.folder, check=True, text=True,
                               capture_output=True).stdout.splitlines()
        # The linker takes the first definition of each function, which is the faulty one.
        command = re.sub(rf" -o \S*{program} ", f" -o {output} -Wl,--allow-multiple-definition {core} ", steps[-1])
        subprocess.run(command, shell=True, cwd=self.folder, check=True, capture_output=True)

    def make(self, sources, folder):
        unity = folder / "core.cpp"
        unity.write_text("".join(f'#include "{path}"\n' for path in sources))
        subprocess.run(f"{self.compile} -I{folder} -w -o {folder}/core.o -c {unity}".replace(
            " -I", f" -I{folder} -I", 1), shell=True, cwd=self.folder, check=True)
        self.link("cluster_simulation_test", folder / "core.o", folder / "cluster_simulation_test")


def seeds_until_found(folder, most, test):
    """Returns how many seeds the simulation needs, or None."""
    step = 100
    for first in range(1, most + 1, step):
        env = dict(os.environ, PENSTOCK_SIM_FIRST=str(first), PENSTOCK_SIM_SEEDS=str(step))
        try:
            run = subprocess.run([folder / "cluster_simulation_test", "--gtest_filter=" + test], env=env,
                                 capture_output=True, text=True, errors="replace", timeout=120)
        except subprocess.TimeoutExpired:
            return first
        found = re.search(r"PENSTOCK_SIM_SEED=(\d+)", run.stdout + run.stderr)
        if run.returncode != 0:
            return int(found.group(1)) if found else first
    return None


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--seeds", type=int, default=10_000)
    parser.add_argument("--only", default="")
    parser.add_argument("--check", action="store_true")
    parser.add_argument("build", nargs="?", default=str(ROOT / "build/dev"))
    arguments = parser.parse_args()
    survivors = 0
    faults = [(part, fault) for part, listed in CORES.items() for fault in listed if arguments.only in fault[0]]
    with tempfile.TemporaryDirectory() as scratch:
        folder = pathlib.Path(scratch)
        if arguments.check:
            for part, fault in faults:
                planted(part, fault, folder)
            return print(f"{len(faults)} faults can be planted")
        build = Build(pathlib.Path(arguments.build).resolve())
        print("| planted fault | seeds |\n|---|---|", flush=True)
        for part, fault in faults:
            build.make(planted(part, fault, folder), folder)
            seeds = seeds_until_found(folder, arguments.seeds, TESTS[part])
            survivors += seeds is None
            print(f"| {fault[0]} | {seeds or '**not found**'} |", flush=True)
    return survivors


if __name__ == "__main__":
    sys.exit(main())
