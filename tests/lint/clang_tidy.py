"""Runs clang-tidy on new C++ files.

Most of its time goes into the headers of libraries. So the new sources that CMake compiles together are also checked
together, as one unit, with the new headers that they include. A unit that has passed is checked again only if one of
its files has changed. The record of these units is in the user's cache folder, and all clones share it.
"""

import contextlib
import dataclasses
import functools
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import tools

CONFIG = Path(__file__).resolve().with_name("clang-tidy.yaml")
OPTIONAL = "examples/embed"  # it needs a library that Debian does not have
LARGE_HEADERS = ("include/penstock/penstock.hpp", "include/penstock/runtime.hpp", "include/penstock/stream.hpp")
MAX_JOBS = 8  # each needs up to 2 GB of memory
MAX_LENGTH = 0x800000  # of a string, as in bugprone-string-constructor
MAX_PASSED = 5000  # the record forgets the units that no run has needed for the longest time
SYSTEM_FOLDERS = [folder for name in ("include", "include/*-linux-gnu", "include/c++/*") for folder in Path("/usr").glob(name)]
FINDING = re.compile(r"^(?:(.+?):\d+:\d+: )?(warning|error): .*(?:\n(?!(?:.+?:\d+:\d+: )?(?:warning|error): ).*)*", re.M)


@dataclasses.dataclass
class Unit:
    flags: list[str]
    sources: list[Path]
    headers: list[Path] = dataclasses.field(default_factory=list)

    def __post_init__(self) -> None:
        folders = (Path(re.sub("^-(I|isystem)", "", flag)) for flag in self.flags if flag.startswith(("-I", "-isystem")))
        self.folders = tuple(folder for folder in folders if not folder.is_relative_to("/usr/include"))

    def reach(self, files: Iterable[Path]) -> set[Path]:
        """Returns the files and all files that they include, except those of the system."""
        found, todo = set(), list(files)
        while todo:
            if (file := todo.pop()) not in found:
                found.add(file)
                todo += includes(file, self.folders)
        return found


@functools.cache
def included_names(file: Path) -> list[str]:
    return re.findall(r'^\s*#\s*include\s*[<"]([^>"]+)[>"]', file.read_text(errors="replace"), re.M)


@functools.cache
def locate(folder: Path, name: str) -> Path | None:
    return path.resolve() if (path := folder / name).is_file() else None


@functools.cache
def includes(file: Path, folders: tuple[Path, ...]) -> list[Path]:
    return [path for name in included_names(file) for folder in (file.parent, *folders) if (path := locate(folder, name))]


def flags_of(command: str) -> list[str]:
    """Returns the options that change the meaning of the code. clang does not know all other options of GCC."""
    words = iter(shlex.split(command))
    joined = (word + next(words) if word in ("-I", "-isystem") else word for word in words)
    return [word for word in joined if word.startswith(("-I", "-isystem", "-D", "-U", "-std=", "-pthread"))]


def compiled_units(build: Path) -> Iterator[Unit]:
    database = build / "compile_commands.json"
    if not database.exists():
        tools.missing(str(database))
    for entry in json.loads(database.read_text()):
        if "CMakeFiles/run-" in entry["command"]:  # the programs of run.sh would change the options of other units
            continue
        file = Path(entry["file"])
        names = re.findall(r'#include "(.+)"', file.read_text()) if file.parent.name == "Unity" else [file]
        yield Unit(flags_of(entry["command"]), [Path(name).resolve() for name in names])


def units_of(build: Path, files: list[Path]) -> list[Unit]:
    """Puts each file into one unit."""
    sources = {file for file in files if file.suffix not in (".hpp", ".h")}
    headers = set(files) - sources
    units, all_flags = [], {}
    for unit in compiled_units(build):
        all_flags |= dict.fromkeys(flag for flag in unit.flags if not flag.startswith("-std=") and "NDEBUG" not in flag)
        unit.sources = [source for source in unit.sources if source in sources]
        sources -= set(unit.sources)
        if unit.sources:
            units.append(unit)
    if any(source.parent.match(OPTIONAL) for source in sources):
        print(f"not checked, because it is not built: {OPTIONAL}", flush=True)
        sources, headers = ({file for file in each if not file.parent.match(OPTIONAL)} for each in (sources, headers))
    # Files outside of this build, such as benchmarks, get the options of all targets.
    general = [*all_flags, "-std=c++20"]
    units += [Unit([] if source.suffix == ".c" else general, [source]) for source in sorted(sources)]
    for unit in units:
        unit.headers = sorted(headers & unit.reach(unit.sources))
        headers -= set(unit.headers)
    for folder in sorted({header.parent for header in headers}):
        units.append(Unit(general, [], sorted(header for header in headers if header.parent == folder)))
    return units


@functools.cache
def hash_of(file: Path) -> str:
    return hashlib.sha256(file.read_bytes()).hexdigest()


@functools.cache
def times_in_system(name: str) -> list[float]:
    """An upgrade of a package changes the times of all its headers."""
    return [(folder / name).stat().st_mtime for folder in SYSTEM_FOLDERS if (folder / name).is_file()]


def digest(tool: str, root: Path, build: Path, unit: Unit) -> str:
    """Summarises what the findings of a unit depend on. The result is the same in each clone."""
    def portable(value: object) -> str:
        return str(value).replace(str(build), "<build>").replace(str(root), "<root>")

    files = unit.reach(unit.sources + unit.headers)
    names = sorted({name for file in files for name in included_names(file)})
    parts = (portable(unit), sorted((portable(file), hash_of(file)) for file in files), [*map(times_in_system, names)],
             os.stat(tool).st_mtime, hash_of(CONFIG), hash_of(Path(__file__)))
    return hashlib.sha256(repr(parts).encode()).hexdigest()


class PassedUnits:
    """Has an empty file for the digest of each unit that has passed. Several runs may use it at the same time.

    If its folder cannot be written, each run checks all units.
    """

    def __init__(self) -> None:
        self.folder = Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "penstock/clang-tidy")

    def has(self, key: str) -> bool:
        with contextlib.suppress(OSError):
            os.utime(self.folder / key)
            return True
        return False

    def add(self, key: str) -> None:
        with contextlib.suppress(OSError):
            self.folder.mkdir(parents=True, exist_ok=True)
            (self.folder / key).touch()

    def trim(self) -> None:
        with contextlib.suppress(OSError):
            for file in sorted(self.folder.iterdir(), key=lambda file: -file.stat().st_mtime)[MAX_PASSED:]:
                file.unlink()


def as_system_folder(flag: str, unit: Unit) -> str:
    """clang-tidy skips system headers. So a folder of public headers becomes one if other units check all its files."""
    is_public = flag.startswith("-I") and flag.endswith("/include")
    if is_public and not any(header.is_relative_to(Path(flag[2:]).resolve()) for header in unit.headers):
        return "-isystem" + flag[2:]
    return flag


class PrecompiledHeaders:
    """Saves half of the time of a small unit. A unit gets only headers that it includes anyway, and that it does not check."""

    def __init__(self, tool: str, folder: Path) -> None:
        self.compiler = Path(tool).resolve().with_name("clang++")
        self.folder = folder
        self.files: dict[tuple[str, ...], Path | None] = {}
        self.lock = threading.Lock()

    def flags_for(self, unit: Unit) -> list[str]:
        reached = unit.reach(unit.sources)
        header = next((file for name in LARGE_HEADERS for file in reached if file.match(name)), None)
        if not header or not self.compiler.exists() or (inside := unit.reach([header])) & set(unit.headers):
            return []
        folders = {f"-isystem{parent}" for file in inside for parent in file.parents if parent.name == "include"}
        macros = {flag for flag in unit.flags if flag.startswith(("-DASIO", "-DNDEBUG", "-std="))}
        names = [str(header), *{"gmock/gmock.h"}.intersection(name for file in reached for name in included_names(file))]
        options = (*sorted(folders | macros), *(word for name in names for word in ("-include", name)))
        with self.lock:
            if options not in self.files:
                self.files[options] = self.compile(options, self.folder / f"{len(self.files)}.pch")
        return ["-pthread", "-include-pch", str(file)] if (file := self.files[options]) else []

    def compile(self, options: Iterable[str], output: Path) -> Path | None:
        """After an error, the units parse the header themselves, and report that error."""
        (source := output.with_suffix(".hpp")).touch()
        command = [self.compiler, "-w", "-pthread", "-DASIO_HAS_CO_AWAIT", "-fpch-instantiate-templates", *options, source]
        return output if subprocess.run([*command, "-o", output], capture_output=True, check=False).returncode == 0 else None


def prepare(unit: Unit, folder: Path) -> list[str]:
    """Writes the main file of a unit, and returns the arguments that check it.

    The analyzer skips included files, except .cpp files that a file named UnifiedSource includes directly. So header
    number N is replaced by a copy, N.cpp, which the main file includes before the headers that need it.
    """
    included, flags = [], [as_system_folder(flag, unit) for flag in unit.flags]
    for number, header in sorted(enumerate(unit.headers), key=lambda pair: len(unit.reach([pair[1]]))):
        copy, forward = folder / f"{number}.cpp", folder / f"{number}.hpp"
        shutil.copy(header, copy)
        forward.write_text(f'#include "{copy}"\n')
        included.append(copy)
        flags += ["-Xclang", "-remap-file", "-Xclang", f"{header};{forward}", f"-iquote{header.parent}"]
    main = folder / ("UnifiedSource.c" if unit.sources and unit.sources[0].suffix == ".c" else "UnifiedSource.cpp")
    main.write_text("".join(f'#include "{file}"\n' for file in included + unit.sources))
    return [str(main), "--", *flags]


def is_usual_length(finding: str) -> bool:
    """A query cannot compare numbers, so custom-string-constructor reports every literal length."""
    place = re.match(r"(.+?):(\d+):(\d+): warning: suspiciously large length", finding)
    if not place:
        return False
    text = Path(place[1]).read_bytes().splitlines()[int(place[2]) - 1][int(place[3]) - 1:]
    number = re.match(rb"0x[\da-f]+|[1-9]\d*", text.replace(b"'", b""), re.I)
    return not number or int(number[0], 0) <= MAX_LENGTH


def check_unit(tool: str, root: Path, folder: Path, unit: Unit, precompiled: PrecompiledHeaders) -> list[str]:
    folder.mkdir()
    files = unit.sources + unit.headers
    start = time.monotonic()
    command = [tool, "--quiet", "--experimental-custom-checks", f"--config-file={CONFIG}", *prepare(unit, folder),
               *precompiled.flags_for(unit)]
    result = subprocess.run(command, env=os.environ | {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"},  # as in test.sh
                            capture_output=True, text=True, errors="replace", check=False)
    print(f"{time.monotonic() - start:5.1f} s: {files[0].relative_to(root)} and {len(files) - 1} more", flush=True)
    output = re.sub(rf"{re.escape(str(folder))}/(\d+)\.cpp", lambda copy: str(unit.headers[int(copy[1])]), result.stdout)
    must_not_compile = files[0].is_relative_to(root / "tests/compile_fail")
    findings = [found[0].rstrip() for found in FINDING.finditer(output)
                if (not must_not_compile if found[2] == "error" else found[1] and Path(found[1]).resolve() in files)
                and not is_usual_length(found[0])]
    if not findings and result.returncode != 0 and not (must_not_compile and result.returncode == 1):
        findings = [f"{files[0]}: clang-tidy failed with status {result.returncode}\n{result.stderr}"]
    return findings


def check(tool: str, root: Path, build: Path, files: list[Path]) -> list[str]:
    passed = PassedUnits()
    units = {key: unit for unit in units_of(build, files) if not passed.has(key := digest(tool, root, build, unit))}
    passed.trim()
    with tempfile.TemporaryDirectory() as scratch, ThreadPoolExecutor(min(len(os.sched_getaffinity(0)), MAX_JOBS)) as pool:
        precompiled = PrecompiledHeaders(tool, Path(scratch))

        def check_and_record(key: str) -> list[str]:
            findings = check_unit(tool, root, Path(scratch, key), units[key], precompiled)
            if not findings:
                passed.add(key)
            return findings

        return [finding for findings in pool.map(check_and_record, units) for finding in findings]
