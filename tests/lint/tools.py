#!/usr/bin/env python3
"""Finds the tools of checks, and reports those that are missing.

    tools.py NAME    reports that NAME is missing, for a test that CMake could not define without it
"""

import os
import pathlib
import shutil
import sys
from typing import NoReturn

SKIPPED = 77  # SKIP_RETURN_CODE of the tests
FROM_PYPI = pathlib.Path(__file__).resolve().parents[2] / "build/lint-tools/bin"  # see install.sh


def missing(name: str) -> NoReturn:
    """Skips the test. Under ./test.sh and in CI, it fails the test instead."""
    required = os.environ.get("PENSTOCK_REQUIRE_TOOLS") or os.environ.get("CI")
    print(f"{'FAILED' if required else 'SKIPPED'}: {name} is missing. ./test.sh -L thorough -N installs it")
    sys.exit(1 if required else SKIPPED)


def find(name: str) -> str:
    return shutil.which(name, path=FROM_PYPI) or shutil.which(name) or missing(name)


if __name__ == "__main__":
    missing(sys.argv[1])
