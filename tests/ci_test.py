#!/usr/bin/env python3
"""Checks that CI and the release check together run every test, also on GitHub: ci_test.py CTEST BUILD_FOLDER"""

import json
import pathlib
import re
import shlex
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]


def selected(options):
    text = subprocess.check_output([sys.argv[1], "--test-dir", sys.argv[2], "--show-only=json-v1", *options], text=True)
    return {test["name"] for test in json.loads(text)["tests"]}


def stages_of(script):
    """Returns the command of each stage."""
    return dict(line.split(maxsplit=1) for line in subprocess.check_output([ROOT / script, "--list"], text=True).splitlines())


def tests_of(commands):
    """Returns the tests that the calls of test.sh in these commands run."""
    later_tiers = re.search(r"later_tiers='(.*)'", (ROOT / "test.sh").read_text())[1]
    calls = [shlex.split(options) for options in re.findall(r"\./test\.sh((?: -[LRE] \w+| -N)*)", "\n".join(commands))]
    calls = [call if re.search(later_tiers, " ".join(call)) else ["-LE", later_tiers, *call] for call in calls]
    return set().union(*(selected(call) for call in calls if "-N" not in call))  # with -N, ctest runs nothing


def main():
    everything = selected([])
    assert "tidy" in everything, everything
    before_release = selected(["-L", "^release$", "-FA", ".*"])
    for script, workflow, wanted in ((".ci/run", "ci.yml", everything - before_release),
                                     ("tests/release_check.sh", "weekly.yml", before_release)):
        stages = stages_of(script)
        text = re.sub("#.*", "", (ROOT / ".github/workflows" / workflow).read_text())
        on_github = " ".join(re.findall(rf"{re.escape(script)} (.*)", text)).split()
        assert set(stages) - set(on_github) <= {"build", "engines", "libraries", "libcurl", "minimal-root", "conda"}, f"{workflow} lacks a stage of {script}"
        for name, commands in (script, stages.values()), (workflow, [stages[stage] for stage in on_github]):
            missed = wanted - tests_of(commands)
            assert not missed, f"{name} does not run {sorted(missed)}"


if __name__ == "__main__":
    main()
