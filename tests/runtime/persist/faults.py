#!/usr/bin/env python3
"""Removes each rule of the snapshots, blocks and joins once, to show that the tests notice it: faults.py [BUILD_FOLDER]

Build the preset dev first. The script compiles a changed copy of one source file, and links it before the libraries. So it
changes no file of the project. It checks two faults at a time. PENSTOCK_FAULT chooses the rules that contain its text.
With --check instead of a folder, it only checks that each fault can still be planted.
"""

import concurrent.futures
import dataclasses
import json
import os
import pathlib
import shlex
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[3]
SIMULATION = ("persist_test", "CrashSimulation.*-*Fate*:*Committed*")
COMMITS = ("persist_test", "CrashSimulation.Committed*")
SHARDS = ("persist_test", "ShardSimulation.*")
JOURNAL = ("durable_sources_test", "JournalOnDisk.*")
LEASE = ("rolled_test", "*Lease")
FATES = ("persist_test", "CrashSimulation.*Fate*")
SILENCE = ("event_time_test", "Silence.*")  # the simulations stop no source in the middle of a run
WORKERS = ("distributed_persist_test", "EachNode/*")
BLOCKS = ("blocks_test", "Blocks.Random*:Blocks.AWorker*:FoldedWindows.Random*:FoldedWindows.AState*")
GRAPHS = ("joins_test", "RandomGraphs.*")


@dataclasses.dataclass
class Fault:
    rule: str
    file: str
    old: str
    new: str
    test: tuple[str, str] = SIMULATION


FAULTS = [
    Fault("a node saves the keys that have changed", "runtime/persist/node_snapshotter.cpp",
          "if (plan_.state.has_state) snapshot->save_node(plan_, index_);",
          "if (plan_.state.has_state) snapshot->save_node(plan_, index_);\n"
          "if (plan_.state.has_state && !plan_.inlets.empty()) snapshot->nodes[index_].rows.clear();"),
    Fault("a queue keeps the barrier behind its elements", "runtime/graph/backlog.cpp",
          "if (empty()) return node.pass_down(mark, delivery);",
          "if (empty() || mark.is_barrier()) return node.pass_down(mark, delivery);"),
    Fault("a barrier waits for retries", "runtime/graph/watermarks.cpp",
          "if (passage_ && passage_->retries())", "if (!mark.is_barrier() && passage_ && passage_->retries())"),
    Fault("a node that saves its elements also saves their watermarks", "runtime/graph/backlog.cpp",
          "if (each.mark.is_watermark() && each.mark.time != kEndOfTime)", "if (false)"),
    Fault("a node with several inputs records the elements of its other edges", "runtime/persist/node_snapshotter.cpp",
          "if (plan_.has_several_inputs() && open_edges_ > 0) record(", "if (false) record("),
    Fault("a node with several inputs records the watermarks of its other edges", "runtime/persist/node_snapshotter.cpp",
          "plan_.is_stored() && watermark != kEndOfTime", "false"),
    Fault("the watermarks of the inputs are saved", "runtime/persist/node_snapshotter.cpp",
          "if (bytes.empty()) return;", "return;"),
    Fault("a barrier does not overtake the elements of a cycle", "runtime/graph/downstreams.cpp",
          "if (mark.is_end() || !closes_cycle)", "if (!mark.is_watermark() || !closes_cycle)"),
    Fault("a snapshot is skipped if it cannot record a failure", "runtime/persist/node_snapshotter.cpp",
          "} else if (element != nullptr) {", "} else if (false) {"),
    Fault("the changes of a skipped snapshot join the next one", "runtime/persist/writer.cpp",
          "if (!uncommitted_.empty())", "if (false)"),
    Fault("a sink confirms the elements before the barrier", "runtime/nodes/barrier_confirmations.cpp",
          "void BarrierConfirmations::pass(NodeBase& sink, Mark barrier) {",
          "void BarrierConfirmations::pass(NodeBase& sink, Mark barrier) {\n"
          "return run_on_behalf_of_nobody(sink, [&sink, barrier](Delivery& now) { sink.pass_down(barrier, now); });"),
    Fault("a barrier waits for the position of a source", "runtime/sources/coroutine_source.cpp",
          "if (own_position_ && own_position_->is_used)", "if (false)"),
    Fault("the last snapshot comes before the flush", "runtime/graph/downstreams.cpp",
          "node.snapshotter()->input_ends(&delivery);", "return node.snapshotter()->input_ends(&delivery);"),
    Fault("output files are cut back", "runtime/state/output_position.cpp", "if (size() > loaded_.length)", "if (false)"),
    Fault("lines of other sinks of one file are recorded", "runtime/state/output_position.cpp",
          "entry->second.rest += bytes;", "continue;"),
    Fault("a file sink writes its buffer at the barrier", "runtime/nodes/text_file.cpp",
          "  try {\n    flush();", "  try {\n    if (snapshot_of(saved).is_first()) flush();"),
    Fault("persist() takes a snapshot before the first element", "runtime/persist/persist.cpp",
          "store->write(header, *first);", "if (store->number() > 0) store->write(header, *first);"),
    Fault("recorded elements are replayed from the last node to the first", "runtime/persist/snapshot_coordinator.cpp",
          "auto node = replay.rbegin(); node != replay.rend();", "auto node = replay.begin(); node != replay.end();"),
    Fault("keys are loaded in the order of their use", "runtime/state/saved_rows.cpp",
          "if (has_order) {", "if (false) {"),
    Fault("the end of a cycle waits for the elements that go round", "runtime/graph/cycle_end.cpp",
          "if (returns() != returns_before_)", "if (false)", FATES),
    Fault("a full node stops the snapshots", "runtime/graph/errors/shortage.cpp", "node.snapshotter() != nullptr ||", "", FATES),
    Fault("a source that is stopped is not idle", "runtime/time/silence.cpp",
          "look->is_behind = true;", "look->is_behind = false;", SILENCE),
    Fault("a queue with elements is not idle", "runtime/graph/probe.cpp",
          "inlet->take_probe(probe.mark, delivery);", "static_cast<void>(inlet);", FATES),
    Fault("added settings are compared", "runtime/persist/restore.cpp",
          "if (slot.signature == old[i] ||", "if (slot.may_be_missing || slot.signature == old[i] ||", FATES),
    Fault("an outbox sends only rows that a snapshot has", "runtime/outbox/batch_outbox.hpp",
          "phase().is_durable(batches_.front().save)", "true", COMMITS),
    Fault("an outbox skips the batch whose marker has arrived", "runtime/outbox/marker.cpp",
          "(last - waiting.begin()) + 1;", "(last - waiting.begin());", COMMITS),
    Fault("a dataset publishes only files that a snapshot has", "runtime/formats/rolled/dataset.cpp",
          "!is_durable(part->save) ||", "", COMMITS),
    Fault("a folder source continues a begun file", "runtime/sources/folder/file_positions.cpp",
          "saved.text(file.place.notes);",
          "saved.text(file.place.notes);\nif (saved.is_loading()) file.records = 0, file.place = {};", COMMITS),
    Fault("mail stays with its sender until a snapshot is durable", "runtime/exchange/exchange.cpp",
          "if (result == SnapshotResult::kDurable)", "", SHARDS),
    Fault("mail continues within a letter after a restart", "runtime/exchange/incoming_mail.cpp",
          "channel.taken, channel.offset,", "channel.taken,", SHARDS),
    Fault("mail has the watermark of the slowest shard", "runtime/exchange/incoming_mail.cpp",
          "return sender ? channels_", "return false ? channels_", SHARDS),
    Fault("mail has no watermark before its partial results", "runtime/exchange/sending.cpp",
          "node_.may_fold_ ? folded_since_ :", "", SHARDS),
    Fault("mail ends only after all shards", "runtime/exchange/exchange.cpp",
          "if (incoming_.open_sender() || ", "if (", SHARDS),
    Fault("a reshard waits for the mail", "runtime/state/reshard/readiness.cpp", "if (shard.has_mail)", "if (false)", SHARDS),
    Fault("a reshard waits for the outboxes", "runtime/outbox/marker.cpp",
          "return receipt->get() == marker;", "return true;", SHARDS),
    Fault("a reshard keeps the smallest watermark", "runtime/state/saved_state.cpp",
          "std::min(smallest[index], watermark)", "std::max(smallest[index], watermark)", SHARDS),
    Fault("a reshard gives each key to one shard", "runtime/state/reshard/reshard_spec.cpp",
          "if (state.context.shard.index == shard_of_hash(hash, state.context.shard.count)) return;", "return;", SHARDS),
    Fault("a journal keeps the messages that no snapshot has", "runtime/connectors/journal/journal_files.cpp",
          ": head_.end) <= position)", ": head_.end) <= position + 1)", JOURNAL),
    Fault("a lease in doubt allows no output", "runtime/state/lease.cpp", "if (!is_certain())", "if (false)", LEASE),
    Fault("nothing overtakes a barrier in gather()", "client/streams/ordered_queue.cpp",
          "if (item.mark.is_barrier() && order_ != Order::kArrival)", "if (false)", WORKERS),
    Fault("a barrier ends the batch of a distributed accumulate", "client/keyed/remote_accumulate.cpp",
          "if (batch_.back().mark.is_barrier()) break;", "", WORKERS),
    Fault("a snapshot waits for the state of a busy key", "client/keyed/remote_keyed_accumulate.cpp",
          "if (key.unfinished == 0) return saved.text(key.state);", "return saved.text(key.state);", WORKERS),
    Fault("a position lacks the blocks that are read ahead", "runtime/sources/text/file_content.cpp",
          "- ahead_.bytes() - place->unused_bytes", "- place->unused_bytes", BLOCKS),
    Fault("a block counts only in the state that it has assumed", "runtime/sources/blocks/text_blocks.cpp",
          "&& start->notes == block.notes", "", BLOCKS),
    Fault("a worker reads offsets only in the same file", "runtime/sources/blocks/block.cpp",
          "return now == version || (", "return true || (", BLOCKS),
    Fault("a watermark interval ends when results are due", "client/blocks/watermark_intervals.cpp",
          "if (watermark_ < due_) return false;", "return false;", BLOCKS),
    Fault("elements behind the watermark are not folded", "client/streams/steps/window_steps.cpp",
          "has_elements_ = has_elements_ || rules.has_elements;", "", BLOCKS),
    Fault("a join waits for the earlier elements of all queues", "runtime/graph/sequence/sequencer.cpp",
          "&& SequenceTracker::earliest_of(trackers_) == input->tracker.get()", "", GRAPHS),
    Fault("an input leads only until a tracker changes", "runtime/graph/sequence/sequencer_input.hpp",
          "&& lead_.version == SequenceTracker::version()", "", GRAPHS),
    Fault("each element of a run takes all branches before the next one", "runtime/graph/sequence/sequence_tracker.cpp",
          "if (count > 1 && current_run != nullptr && current_run->elements_ == count)", "if (false)", GRAPHS),
    Fault("scatter() and gather() keep the order of branches", "runtime/graph/sequence/branch_order.cpp",
          "std::ranges::is_sorted(ranks)", "true", GRAPHS),
]


def without_files(entry):
    words = shlex.split(entry["command"])
    return words[:words.index("-o")]


def compile_command(build, source):
    """The command for the unit that has this source, with the precompiled header of the test programs if there is one."""
    entries = json.loads((build / "compile_commands.json").read_text())
    quick = next((without_files(entry)[1:] for entry in entries if "program_header.dir/Unity" in entry["file"]), [])
    for entry in entries:
        if entry["file"] == str(source) or f'"{source}"' in pathlib.Path(entry["file"]).read_text():
            return [*without_files(entry), *quick, "-O0", "-w"]
    sys.exit(f"{build} does not compile {source}")


def link_command(build, program, patched, output):
    line = subprocess.check_output(["ninja", "-t", "commands", program], cwd=build, text=True).splitlines()[-1]
    words = shlex.split(line.split("&&")[1])
    words[words.index("-o") + 1] = str(output)
    return [words[0], str(patched), "-Wl,--allow-multiple-definition", *words[1:]]


def sources_of(file):
    """Returns the file itself, or the sources of the runtime that include this header directly."""
    if file.endswith(".cpp"):
        return [ROOT / file]
    return sorted(path for path in ROOT.glob("runtime/**/*.cpp") if f'#include "{file}"' in path.read_text())


def is_noticed(build, fault, work, timeout):
    # The compiler looks in `work` first, and finds the patched file there.
    patched = work / fault.file
    patched.parent.mkdir(parents=True)
    patched.write_text((ROOT / fault.file).read_text().replace(fault.old, fault.new))
    sources = sources_of(fault.file)
    (work / "patched.cpp").write_text("".join(f'#include "{source.relative_to(ROOT)}"\n' for source in sources))
    subprocess.run([*compile_command(build, sources[0]), "-iquote", work, "-c", "patched.cpp"], cwd=work, check=True,
                   env=os.environ | {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"})  # as in test.sh
    subprocess.run(link_command(build, fault.test[0], work / "patched.o", work / "test"), cwd=build, check=True)
    try:
        return subprocess.run([work / "test", f"--gtest_filter={fault.test[1]}", "--gtest_fail_fast"], timeout=timeout,
                              env={**os.environ, "TMPDIR": str(work)}, capture_output=True, check=False).returncode != 0
    except subprocess.TimeoutExpired:
        return True


def check(build, fault, timeout):
    """Returns whether the test has failed, and the seconds that the check has taken."""
    began = time.monotonic()
    in_memory = os.access("/dev/shm", os.W_OK) and not os.statvfs("/dev/shm").f_flag & os.ST_NOEXEC
    with tempfile.TemporaryDirectory(dir="/dev/shm" if in_memory else None) as work:
        noticed = is_noticed(build, fault, pathlib.Path(work), timeout)
    seconds = time.monotonic() - began
    print(f"{'fails ' if noticed else 'passes'} {seconds:4.0f} s  {fault.rule}\n", end="", flush=True)
    return noticed, seconds


def main():
    build = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else ROOT / "build/dev").resolve()
    faults = [fault for fault in FAULTS if os.environ.get("PENSTOCK_FAULT", "") in fault.rule]
    for fault in faults:
        if (ROOT / fault.file).read_text().count(fault.old) != 1:
            sys.exit(f"{fault.file} has changed: update the fault '{fault.rule}'")
    if sys.argv[1:] == ["--check"]:
        return 0
    controls = {fault.test: dataclasses.replace(fault, rule="no fault", new=fault.old) for fault in faults}
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        calm = {test: pool.submit(check, build, control, None) for test, control in controls.items()}

        def is_caught(fault):
            has_control_failed, seconds = calm[fault.test].result()
            # A fault may make its test hang, which a busy machine must not imitate.
            return not has_control_failed and check(build, fault, max(120, 3 * seconds))[0]

        caught = list(pool.map(is_caught, faults))
    return 0 if caught and all(caught) else 1


if __name__ == "__main__":
    sys.exit(main())
