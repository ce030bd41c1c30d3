#!/usr/bin/env python3
"""Checks the rules for sources and documents that a program can check. CONTRIBUTING.md lists the main ones."""

import collections
import functools
import pathlib
import re
import shutil
import subprocess
import sys

import prose
import statements

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lint"))
import tools

ROOT = pathlib.Path(__file__).resolve().parents[2]
LIMIT = 500  # lines of one file
# Headers that declare one public class. They and the .proto files may be longer, because no split would help a reader.
ONE_CLASS = ("stream_class.hpp", "distributed_stream.hpp", "client.hpp")
FORMATTER = "clang-format-16"  # other versions format some lines differently
breaches = []


def breach(path, text):
    breaches.append(f"{path.relative_to(ROOT)}: {text}")


def sources(*folders, endings=(".hpp", ".cpp")):
    for folder in folders:
        for path in sorted((ROOT / folder).rglob("*")):
            if path.suffix in endings:
                yield path


def includes(path):
    return re.findall(r'^\s*#\s*include\s*[<"]([^>"]+)[>"]', path.read_text(), re.M)


# The folders of the sources, and the folders whose headers each may include.
ROOMS = {
    "runtime/connectors": {"runtime/connectors", "runtime/formats", "runtime"},
    "runtime/formats": {"runtime/formats", "runtime"},
    "runtime/parquet": {"runtime/parquet", "runtime/formats", "runtime"},
    "runtime/persist": {"runtime/persist", "runtime"},
    "runtime/s3": {"runtime/s3", "runtime"},
    "runtime": {"runtime"},  # without these five
    "proto": {"proto", "runtime"},  # the log
    "client": {"client", "runtime", "proto"},
    "scheduler": {"scheduler", "runtime", "proto"},
    "worker": {"worker", "runtime", "proto"},
}


@functools.cache
def room_of(name):
    """Returns the folder in ROOMS of a source or an included header, or None if it does not belong to Penstock."""
    if name.endswith(".pb.h") and not name.startswith("google/"):
        return "proto"
    if name.startswith("penstock/"):
        return next((room for room in ROOMS if (ROOT / room / "include" / name).exists()), None)
    return next((room for room in ROOMS if name.startswith(f"{room}/")), None)


def sources_of(room):
    """Yields the sources of a folder in ROOMS. The connectors do not belong to the runtime."""
    for path in sources(room):
        if room_of(path.relative_to(ROOT).as_posix()) == room:
            yield path


def check_include_graph():
    for room, rooms in ROOMS.items():
        for path in sources_of(room):
            if path.is_relative_to(ROOT / "client/local"):
                continue  # starts a whole cluster in one program
            for header in includes(path):
                if path.parent.name == "cli" and path.stem in ("state_file", "result_file") and header == "runtime/persist/state_summary.hpp":
                    continue  # `penstock state`
                target = room_of(header)
                if target and target not in rooms:
                    breach(path, f"{room} must not include {header}")


# The layers of the runtime, from the lowest to the highest. Each has a folder in runtime/, and one in detail/ for its templates.
LAYERS = ("base", "process", "codec", "tables", "calls", "loop", "files", "tasks", "graph", "state", "stream", "nodes", "time",
          "changes", "exchange", "outbox", "sources", "monitor", "run")
DETAIL = "runtime/include/penstock/detail"


def layer_of(path):
    """Returns the folder of a source of the runtime. Public headers, and the files directly in runtime/ or detail/, have none."""
    parts = path.relative_to(ROOT / DETAIL if path.is_relative_to(ROOT / DETAIL) else ROOT / "runtime").parts
    return parts[0] if len(parts) > 1 and parts[0] != "include" else None


@functools.cache
def own_includes(path):
    headers = (ROOT / ("runtime/include" if name.startswith("penstock/") else "") / name for name in includes(path)
               if room_of(name) == "runtime")
    return [header for header in headers if header.exists()]


def layered_headers(path, seen):
    """Yields the headers with a layer that a source includes, also through headers without one."""
    for header in own_includes(path):
        if header not in seen:
            seen.add(header)
            yield from [header] if layer_of(header) else layered_headers(header, seen)


def check_layers_of_the_runtime():
    for path in sources_of("runtime"):
        layer = layer_of(path)
        if layer and layer not in LAYERS:
            breach(path, f"the folder {layer} is no layer: add it to LAYERS and to ARCHITECTURE.md")
        elif layer or path.suffix == ".cpp":
            allowed = LAYERS[:LAYERS.index(layer) + 1] if layer else ()
            for header in layered_headers(path, set()):
                if layer_of(header) not in allowed:
                    breach(path, f"includes {header.relative_to(ROOT)}, which belongs to a higher layer")


def check_only_the_graph_searches_itself():
    private = re.compile(r"\bshape_version\(|topology/(timing_)?walk\.hpp|\bdead_letters_of\(|\bdownstreams\(\)\.inlets\(")
    for path in sources("runtime", "client"):
        is_graph = path.is_relative_to(ROOT / "runtime/graph") or path.is_relative_to(ROOT / DETAIL / "graph")
        if not is_graph and (found := private.search(path.read_text())):
            breach(path, f"uses {found.group(0)}: ask runtime/graph/topology/topology.hpp, or use shape_cache.hpp")


def check_nodes_stay_out_of_snapshots():
    """SavedState opens itself only to SavesCall. No header of runtime/state passes that class on to the nodes."""
    private = re.compile(r"state/saves_call\.hpp|\bSavesCall::")
    for path in sources("runtime", "client", "scheduler", "worker", "proto"):
        is_state = path.is_relative_to(ROOT / "runtime/state") and (path.suffix == ".cpp" or path.stem == "saves_call")
        is_persist = path.is_relative_to(ROOT / "runtime/persist") and not path.is_relative_to(ROOT / "runtime/persist/include")
        if not is_state and not is_persist and (found := private.search(path.read_text())):
            breach(path, f"uses {found.group(0)}: call spec_of(), context_of(), snapshot_of() or restore_of() instead")


def check_only_the_state_skips_foreign_rows():
    for path in sources("runtime", "client"):
        is_state = path.is_relative_to(ROOT / "runtime/state") or path.is_relative_to(ROOT / DETAIL / "state")
        if not is_state and path.name != "saved_state.hpp" and "is_foreign_row" in path.read_text():
            breach(path, "uses is_foreign_row(): keep the keys in a KeyedState, which skips the rows of other shards")


def check_casts_are_few():
    most = 60
    count = sum(path.read_text().count("dynamic_cast<") for path in sources("runtime", "client", "scheduler", "worker", "proto"))
    if count > most:
        breach(ROOT / "runtime", f"the product has {count} dynamic_casts, and {most} are allowed: ask a node for its facts or roles")


def check_folders_are_small():
    most = 45
    product = sources("runtime", "client", "scheduler", "worker", "proto")
    for folder, count in collections.Counter(path.parent for path in product).items():
        if count > most and folder not in (ROOT / "scheduler/core", ROOT / "runtime/include/penstock/nodes"):
            breach(folder, f"{count} sources, and {most} are allowed: give one of its subjects a sub-folder")


# Headers of the runtime with plain data and calculations that the scheduler's monitor needs too.
SHARED_WITH_SCHEDULER = ("penstock/detail/graph/graph_report.hpp", "penstock/detail/row_totals.hpp")
WARNING_LIMIT = "penstock/detail/warning_limit.hpp"


def check_scheduler_sees_only_small_headers_of_the_runtime():
    allowed = ("penstock/detail/check.hpp", "penstock/detail/mutex.hpp", "penstock/detail/utf8.hpp", WARNING_LIMIT, *SHARED_WITH_SCHEDULER)
    for path in sources("scheduler"):
        for header in includes(path):
            if room_of(header) == "runtime" and header not in allowed:
                breach(path, f"the scheduler must not include {header}")


# Headers without state that a core may include.
PURE = ("penstock/detail/check.hpp", "penstock/detail/few.hpp", "proto/failure.hpp", "proto/limits.hpp",
        "proto/value_checksum.hpp",
        "proto/allocation.hpp", "proto/awake_clock.hpp", "proto/peer_clock.hpp", "proto/time_left.hpp",
        "proto/batch.hpp", "proto/gaps.hpp", "proto/process_names.hpp", "absl/container/btree_map.h", "absl/strings/cord.h",
        WARNING_LIMIT, *SHARED_WITH_SCHEDULER)
# The pure folders, and the other folders that each may include.
PURE_FOLDERS = {"scheduler/monitor": (), "scheduler/core": ("scheduler/monitor/",), "worker/core": (), "client/core": ()}


def check_cores_are_pure():
    forbidden = re.compile(r"\b(steady_clock|system_clock)::now|\bstd::(thread|mutex|random_device|"
                           r"condition_variable|atomic)\b|\brand\(")
    checked = [(path, (f"{folder}/", *others, *PURE)) for folder, others in PURE_FOLDERS.items() for path in sources(folder)]
    checked += [(ROOT / "runtime/include" / header, ()) for header in SHARED_WITH_SCHEDULER]
    for path, allowed in checked:
        for header in includes(path):
            if "/" in header and not header.startswith(allowed):
                breach(path, f"pure code must not include {header}")
        for match in forbidden.finditer(path.read_text()):
            breach(path, f"pure code must not use {match.group(0)}")


def check_dashboard_needs_no_core():
    """A program without a cluster links only the dashboard and the monitor."""
    for path in sources("scheduler/dashboard"):
        for header in includes(path):
            if header.startswith("scheduler/core/") or header.endswith(".pb.h"):
                breach(path, f"the dashboard must not include {header}")


def check_runtime_knows_no_network():
    for path in sources_of("runtime"):
        for header in includes(path):
            if re.match(r"(grpc|google/protobuf|asio/ip|spdlog|simdjson|fast_float|zlib|zstd|arrow/|parquet/|curl/|pugixml)", header) or header.endswith(".pb.h"):
                breach(path, f"the runtime must not include {header}")


def check_public_headers_hide_heavy_libraries():
    for room in ROOMS:
        for path in sources(f"{room}/include"):
            for header in includes(path):
                if header.startswith(("grpc", "google/", "spdlog", "boost/", "simdjson", "arrow/", "parquet/", "curl/", "pugixml")) or header.endswith(".pb.h"):
                    breach(path, f"a public header must not include {header}")


def check_public_headers_suit_other_code():
    for room in ROOMS:
        for path in sources(f"{room}/include"):
            if path.stem not in ("asio", "build_settings") and any(header.startswith("asio") for header in includes(path)):
                breach(path, "a public header must include Asio through penstock/detail/asio.hpp")
            code = re.sub(r'//.*|"[^"\n]*"|#ifdef emit', "", path.read_text())
            if re.search(r"\bemit\b", code) and "penstock/detail/qt_check.hpp" not in includes(path):
                breach(path, "uses the name emit, which is a macro of Qt: include penstock/detail/qt_check.hpp")


def check_only_wire_and_driver_see_both_vocabularies():
    for room in ("client", "scheduler", "worker"):
        for path in sources(room):
            # stream_reports translates the core's counts of futures.
            # The last three read messages that the core only forwards, and name values by the core's ids.
            if path.parent.name == "core" or path.stem in ("wire", "driver", "link", "launcher", "worker",
                                                           "worker_parts", "stream_reports", "input_assembler",
                                                           "published", "value_server"):
                continue
            found = includes(path)
            sees_core = any(h.startswith((f"{room}/core/", f"{room}/monitor/")) for h in found)
            sees_proto = any(h.endswith(("cluster.pb.h", "cluster.grpc.pb.h")) for h in found)
            if sees_core and sees_proto:
                breach(path, "includes the messages and the core: only wire and driver may do that")


def check_nodes():
    for path in sources("runtime/include/penstock/nodes"):
        if path.stem == "options":
            continue
        if timer := re.search(r"\basio::\w*timer\b", path.read_text()):
            breach(path, f"a node must use Loop for timing, not {timer.group(0)}")
        if not (ROOT / f"tests/runtime/{path.stem}_test.cpp").exists():
            breach(path, f"has no test: add tests/runtime/{path.stem}_test.cpp")
        lines = path.read_text().splitlines()
        code = next((i for i, line in enumerate(lines) if not line.startswith("//")), 0)
        if len(lines) - code > 200:
            breach(path, f"{len(lines) - code} lines after the first comment: a node may have 200 at most")


# Other classes have an enumeration as their kind. A node's kind may be compared only with the one in a state file.
KIND_COMPARISON = re.compile(r"""
    \b(kind_?|kind\(\)|node\w*(\.|->)name(\(\))?)\)?\s*([!=]=\s*"|\.(starts_with|ends_with|find|compare)\()
  | \bkind\(\)\s*[!=]=\s*std::string(_view)?[({]"
  | ("|\bname\(\))\s*[!=]=\s*[\w.>()-]*\bkind\b
  | \b(strn?cmp|string_view|contains|count|find)[({][\w.>()-]*\bkind\(\)
  | \bstring(_view)?\ \w+\ =\ [\w.>()-]*\bkind\(\);
""", re.X)


def check_nodes_are_known_by_their_facts():
    for guess in ('kind == "zip"', 'std::string_view(node.kind()) == kLate', 'kind.starts_with("to_")', 'name() == kind()',
                  'const std::string_view word = plan.node->kind();', 'storing.contains(node->kind())', 'node->name() != "a"',
                  'node.kind() == std::string_view("tumbling")'):
        if not KIND_COMPARISON.search(guess):
            breach(pathlib.Path(__file__).resolve(), f"accepts {guess}")
    for path in sources("runtime", "client"):
        for number, line in enumerate(path.read_text().splitlines(), 1):
            if ("kind" in line or "name" in line) and KIND_COMPARISON.search(line):
                breach(path, f"line {number}: compares the kind or name of a node: declare a fact in node_facts.hpp instead")


def check_few_lines_ask_for_the_storage():
    """The classes for one storage have `object` in the names of their files."""
    most = 10
    question = re.compile(r"\b(is_object_path|is_of_objects|is_single_object)\b|dynamic_cast<OpenObject")
    askers = collections.Counter()
    for path in sources("runtime", "client"):
        name = path.relative_to(ROOT).as_posix()
        if not name.startswith(("runtime/files/", "runtime/s3/")) and "object" not in path.stem:
            part = "runtime/formats/rolled" if name.startswith("runtime/formats/rolled/") else "runtime/sources"
            askers[part] += sum(bool(question.search(line)) for line in path.read_text().splitlines())
    for part, count in askers.items():
        if count > most:
            breach(ROOT / part, f"{count} lines ask whether a file is an object, and {most} may: use InputFile or Publisher")


def check_conditions_are_no_statements():
    samples = {"{ a ? b() : c(); }": 1, "{ if (x) !a ? b(1) : c({2}); }": 1, "{ x = a ? b : c; return a ? b() : c(); }": 0,
               '{ f(a ? b : c); g("; a ? b : c;"); }': 0}
    for sample, count in samples.items():
        if len(list(statements.conditionals(sample))) != count:
            breach(pathlib.Path(statements.__file__), f"misjudges {sample}")
    exempt = {line.split(" -> ")[-1] for line in (ROOT / "tests/lint/exempt.txt").read_text().splitlines()}
    for path in sources("runtime", "client", "scheduler", "worker", "proto", "tests", "examples"):
        text = "" if path.relative_to(ROOT).as_posix() in exempt else path.read_text()
        for begin, outline in statements.conditionals(text):
            line = text.count("\n", 0, begin + outline.index("?")) + 1
            breach(path, f"line {line}: a statement has the form `a ? b() : c();`: write if and else")


def check_sizes():
    for path in sources("runtime", "client", "scheduler", "worker", "proto", "tests", "examples",
                        endings=(".hpp", ".cpp", ".proto", ".py", ".sh", ".js", ".html")):
        lines = len(path.read_text().splitlines())
        if lines > LIMIT and path.suffix != ".proto" and path.name not in ONE_CLASS:
            breach(path, f"{lines} lines: split the file, because {LIMIT} are allowed")


def check_unit_tests_do_not_sleep():
    listed = re.compile(r"penstock_test\((\w+) LABEL unit(.*?)\n?\)", re.S)
    for cmake in (ROOT / "tests").rglob("CMakeLists.txt"):
        for _, body in listed.findall(cmake.read_text()):
            for name in re.findall(r"[\w/]+\.cpp", body):
                path = cmake.parent / name
                if path.exists() and re.search(r"\b(sleep_for|sleep_until|usleep)\b", path.read_text()):
                    breach(path, "a unit test must not sleep: wait for a condition, or use virtual time")


def check_code_in_documents_is_compiled():
    """Each ```cpp block must be part of a source that is compiled."""
    compiled = {path: squeeze(path.read_text()) for path in sources("examples", "tests", "runtime", "client")}
    for document in [*ROOT.glob("*.md"), *(ROOT / "deploy").glob("*.md")]:
        for block in re.findall(r"```cpp\n(.*?)```", document.read_text(), re.S):
            if not any(squeeze(block) in text for text in compiled.values()):
                breach(document, f"no compiled source contains this code:\n{block}")


def squeeze(text):
    return re.sub(r"\s+", " ", text).strip()


def check_format():
    tool = shutil.which(FORMATTER)
    if not tool:
        return  # main() reports this after the other rules
    found = subprocess.run([tool, "--dry-run", *sources("runtime", "client", "scheduler", "worker", "proto", "tests",
                                                        "examples")],
                           capture_output=True, text=True, check=False).stderr
    for name in sorted(set(re.findall(r"^(.+?):\d+:\d+: warning: code should be clang-formatted", found, re.M))):
        breach(pathlib.Path(name), "not formatted: run clang-format-16 -i on it")


def check_plain_english():
    for path in prose.all_files():
        for line, problem in prose.breaches(path):
            breach(path, f"line {line}: {problem}; CONTRIBUTING.md explains how to write")


def check_python_has_no_syntax_errors():
    """Some of the scripts run only on machines with Docker."""
    for path in sources("docs", "tests", endings=(".py",)):
        try:
            compile(path.read_text(), path, "exec")
        except SyntaxError as error:
            breach(path, f"line {error.lineno}: {error.msg}")


def check_names_of_files():
    for path in sources("runtime", "client", "scheduler", "worker", "tests"):
        if re.search(r"\b(utils?|common|misc|helpers?)\b", path.stem):
            breach(path, "name the file after its content")


# Sentences that prose.py must refuse.
UNCLEAR = """
    tells when its last trace is gone: from_kafka commits so
    While somebody goes on emitting something may always be
    A task may have a time, retries, a priority, resources, a worker of its own
    What a filter dropped does not come
    Who cancels one task of a batch that was sent only does not get its outcome
    So long it may run; 0: for ever
    Who fails goes on, in its place
    a stream went while 3 of its elements were on their way
    nothing came that is published as 'model'
    has a thread less until it returns
    What the compiler says to those who err
    The stream ends, but what waits in it is lost.
    Null: it has not ended by then.
""".strip().splitlines()
# Sentences that it must accept.
CLEAR = """
    `drain()` may never return while anything keeps emitting
    Filtered elements are skipped
    Maximum run time; 0 means unlimited
    Cancelling one task of a batch that was already sent only discards its result
    What happens if two loops wait for each other?
    It says what happened, who has the file, and what to do next.
    what() returns the message of the exception.
    The function should not run so long that others wait.
    The error passes two nodes on the way to gather().
""".strip().splitlines()


def check_unclear_sentences_are_found():
    for sentence in UNCLEAR:
        if not prose.unclear(sentence.strip()):
            breach(pathlib.Path(prose.__file__), f"accepts an unclear sentence: {sentence.strip()}")
    for sentence in CLEAR:
        for problem in prose.unclear(sentence.strip()):
            breach(pathlib.Path(prose.__file__), f"refuses a clear sentence: {problem}")


def main():
    for name, check in list(globals().items()):
        if name.startswith("check_"):
            check()
    if not breaches and not shutil.which(FORMATTER):
        tools.missing(FORMATTER)
    print("\n".join(breaches) or "all rules are kept")
    sys.exit(1 if breaches else 0)


if __name__ == "__main__":
    main()
