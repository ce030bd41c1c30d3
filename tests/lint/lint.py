#!/usr/bin/env python3
"""Runs one linter on the files that exempt.txt does not name. CONTRIBUTING.md describes the checks."""

import argparse
import os
import re
import subprocess
import sys
from pathlib import Path

import clang_tidy
import tools
from new_files import check_list, git, new_files

HERE = Path(__file__).resolve().parent


def run(root: Path, *command: str | Path, **environment: str) -> list[str]:
    """Returns the output of the command if it fails."""
    result = subprocess.run(command, cwd=root, env=os.environ | environment, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
    return [result.stdout or f"{command[0]} failed with status {result.returncode}"] if result.returncode else []


def ruff(tool: str, root: Path, build: Path, files: list[Path]) -> list[str]:
    return run(root, tool, "check", "--no-cache", "--output-format=concise", "--config", HERE / "ruff.toml", *files)


def shellcheck(tool: str, root: Path, build: Path, files: list[Path]) -> list[str]:
    return run(root, tool, "--norc", "--format=gcc", "--external-sources", "--source-path=SCRIPTDIR", *files)


def eslint(tool: str, root: Path, build: Path, files: list[Path]) -> list[str]:
    # Only Debian's own Node.js finds Debian's modules without NODE_PATH.
    return run(root, tool, "--no-eslintrc", "--no-ignore", "--format=unix", "--config", HERE / "eslint.json", *files,
               NODE_PATH="/usr/share/nodejs")


def mypy(tool: str, root: Path, build: Path, files: list[Path]) -> list[str]:
    # One run for each file, because scripts in different folders may have the same name.
    command = [tool, f"--config-file={HERE / 'mypy.ini'}", f"--cache-dir={build / 'lint/mypy'}"]
    return [finding for file in files for finding in run(root, *command, file)]


def tsc(tool: str, root: Path, build: Path, files: list[Path]) -> list[str]:
    output = run(root, tool, "--allowJs", "--checkJs", "--noEmit", "--strict", "--skipLibCheck", "--pretty", "false",
                 "--target", "es2022", "--module", "es2022", "--moduleResolution", "node", "--moduleDetection", "force",
                 *files)
    # tsc also checks the exempt files that new files import.
    findings = re.findall(r"^\S.*(?:\n .*)*", "".join(output), re.M)
    return [finding for finding in findings
            if not (place := re.match(r"(.+?)\(\d+,\d+\): ", finding)) or root / place[1] in files]


# The name of each check: its function, program and language, and whether it checks tests too.
CHECKS = {
    "clang_tidy": (clang_tidy.check, "clang-tidy-22", "cpp", True),
    "ruff": (ruff, "ruff", "python", True),
    "shellcheck": (shellcheck, "shellcheck", "shell", True),
    "eslint": (eslint, "eslint", "javascript", True),
    "mypy": (mypy, "mypy", "python", False),
    "tsc": (tsc, "tsc", "javascript", False),
}


def changed_files(root: Path, commit: str) -> set[Path]:
    lists = git(root, "diff", "--name-only", "--relative", "-z", commit), git(root, "ls-files", "-z", "-o", "--exclude-standard")
    if None in lists:
        sys.exit(f"git cannot compare {root} with {commit}")
    return {root / name for names in lists for name in (names or "").split("\0")}


def lint(name: str, root: Path, build: Path, since: str | None = None) -> list[str]:
    check, program, language, with_tests = CHECKS[name]
    tool = tools.find(program)
    files = [file for file in new_files(root, language) if with_tests or not file.is_relative_to(root / "tests")]
    if since:
        files = sorted(changed_files(root, since).intersection(files))
    print(f"{program}: {len(files)} files", flush=True)
    return check(tool, root, build, files) if files else []


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("check", choices=[*CHECKS, "exempt"], help="a linter, or exempt to check the list itself")
    parser.add_argument("--root", type=Path, default=HERE.parents[1], help="the folder of the sources")
    parser.add_argument("--build", type=Path, help="the build folder (default: build/dev)")
    parser.add_argument("--changed", nargs="?", const="HEAD", metavar="COMMIT", help="only files that differ from the commit")
    options = parser.parse_args()
    root = options.root.resolve()
    build = (options.build or root / "build/dev").resolve()
    findings = check_list(root) if options.check == "exempt" else lint(options.check, root, build, options.changed)
    print("\n".join(findings) or "no findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
