"""Decides which files the linters check: all sources that exempt.txt does not name."""

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

LIST = "tests/lint/exempt.txt"
ENDINGS = {
    "cpp": (".cpp", ".cc", ".cxx", ".c", ".hpp", ".h"),
    "python": (".py",),
    "shell": (".sh", ".bash"),
    "javascript": (".js", ".mjs", ".cjs"),
}
INTERPRETERS = {"python": rb"python[\d.]*", "shell": rb"(ba|da|k)?sh", "javascript": rb"node(js)?"}


def language_of(path: Path) -> str | None:
    for language, endings in ENDINGS.items():
        if path.suffix in endings:
            return language
    with path.open("rb") as file:
        first_line = file.readline(200)
    for language, interpreter in INTERPRETERS.items():
        if re.match(rb"#!\s*(\S*/env\s+(-\S+\s+)*)?(\S*/)?" + interpreter + rb"(\s|$)", first_line):
            return language
    return None


def is_generated(root: Path, folder: Path) -> bool:
    if folder.parent == root and (folder.name in ("build", ".git", ".cache") or folder.name.startswith("build-")):
        return True
    return any((folder / name).exists() for name in ("CMakeCache.txt", "pyvenv.cfg", "conda-meta"))


def all_files(root: Path) -> Iterator[Path]:
    """Does not ask git, because the sources may come from an archive, and a new file may not be committed yet."""
    for folder, folders, names in os.walk(root):
        folders[:] = [name for name in folders if not is_generated(root, Path(folder, name))]
        yield from (path for name in names if (path := Path(folder, name)).is_file() and not path.is_symlink())


def entries(text: str) -> list[tuple[str, str]]:
    """Returns the original and the current path of each file in the text of a list."""
    lines = [line.split(" -> ") for line in text.splitlines() if line and not line.startswith(("#", "commit "))]
    return [(paths[0], paths[-1]) for paths in lines]


def new_files(root: Path, language: str) -> list[Path]:
    exempt = {root / current for _, current in entries((root / LIST).read_text())}
    return sorted(path for path in all_files(root) if path not in exempt and language_of(path) == language)


def git(root: Path, *arguments: str) -> str | None:
    """Returns the output of git, or None if it fails."""
    if not shutil.which("git"):
        return None
    run = subprocess.run(["git", "-C", root, *arguments], capture_output=True, text=True, check=False)
    return run.stdout if run.returncode == 0 else None


def allowed_entries(root: Path, commit: str) -> set[str] | None:
    """Returns the files of the commit that each committed list has named, or None if git lacks the commit."""
    files = git(root, "ls-tree", "-r", "-z", "--name-only", commit)
    if files is None:
        return None
    allowed = set(files.split("\0"))
    for version in (git(root, "log", "--format=%H", "--", LIST) or "").split():
        if text := git(root, "show", f"{version}:./{LIST}"):
            allowed &= {original for original, _ in entries(text)}
    return allowed


def check_list(root: Path) -> list[str]:
    text = (root / LIST).read_text()
    commit = re.findall(r"^commit (\w+)$", text, re.M)[0]
    allowed = allowed_entries(root, commit)
    if allowed is None:
        print(f"git does not have the commit {commit}, so this does not check whether the list has grown")
    findings, seen = [], set()
    for original, current in entries(text):
        if not (root / current).is_file():
            findings.append(f"{current} does not exist. Delete its line, or write: {original} -> NEW PATH")
        if original in seen:
            findings.append(f"{original} has two lines. Delete one")
        if allowed is not None and original not in allowed:
            findings.append(f"{original} was added, but the list may only shrink. For a moved file, write: OLD -> NEW")
        seen.add(original)
    return [f"{LIST}: {finding}" for finding in findings]
