#!/usr/bin/env python3
"""Writes the files of the manual's first program into FOLDER, and its build commands into FOLDER/build.sh.

    first_program.py PAGE FOLDER
"""

import pathlib
import re
import sys

text, folder = pathlib.Path(sys.argv[1]).read_text(), pathlib.Path(sys.argv[2])
section = text.split("\n## A CMake project\n")[1].split("\n## ")[0]
blocks = re.findall(r"```(\w+)\n(.*?)```", section, re.S)
folder.mkdir(parents=True)
(folder / "main.cpp").write_text(next(code for kind, code in blocks if kind == "cpp"))
(folder / "CMakeLists.txt").write_text(next(code for kind, code in blocks if kind == "cmake"))
(folder / "build.sh").write_text("set -e\n" + [code for kind, code in blocks if kind == "sh"][-1])
