#!/usr/bin/env python3
"""Plants faults in a small project, and checks that lint.py finds them in new files only."""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
import unittest.mock

import clang_tidy
import lint
import tools

NULL = "inline int read() {\n  int* pointer = nullptr;\n  return *pointer;\n}\n"
MOVED = "#include <string>\nstd::string twice(std::string a) {\n  auto b = std::move(a);\n  return a + b;\n}\n"
# The check, a file, its text, and a part of the finding.
FAULTS = [
    ("clang_tidy", "src/null.cpp", NULL, "clang-analyzer-core.NullDereference"),
    ("clang_tidy", "src/null.hpp", NULL, "clang-analyzer-core.NullDereference"),
    ("clang_tidy", "tests/moved.cpp", MOVED, "bugprone-use-after-move"),
    ("clang_tidy", "src/copy.hpp", "#include <string>\nint f(const std::string a) { return a[0]; }\n", "performance-"),
    ("clang_tidy", "src/broken.cpp", "int f() { return g(); }\n", "undeclared identifier"),
    ("clang_tidy", "tests/zero.c", "int f(int new) { return new / 0; }\n", "DivideZero"),
    ("ruff", "tests/name.py", "print(nothing)\n", "F821"),
    ("ruff", "deploy/command", "#!/usr/bin/env python3\nprint(nothing)\n", "F821"),
    ("shellcheck", "tests/builds/quote.sh", "#!/bin/sh\nls $1\n", "SC2086"),
    ("shellcheck", ".ci/command", "#!/bin/bash -e\nls $1\n", "SC2086"),
    ("eslint", "tests/name.js", "console.log(window?.name ?? nothing);\n", "no-undef"),
    ("mypy", "docs/type.py", 'count: int = "one"\n', "[assignment]"),
    ("mypy", "deploy/command", "#!/usr/bin/python3\ndef f(x):\n    return x\n", "[no-untyped-def]"),
    ("tsc", "pages/type.js", '/** @type {number} */\nexport const count = "one";\n', "TS2322"),
]


class Lint(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        cache = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(unittest.mock.patch.dict(os.environ, XDG_CACHE_HOME=cache))
        self.write("build/dev/compile_commands.json", "[]")
        self.exempt()

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def exempt(self, *lines, commit="0" * 40):
        self.write("tests/lint/exempt.txt", "\n".join([f"commit {commit}", *lines]))

    def git(self, *arguments):
        options = ["-c", "user.name=Test", "-c", "user.email=test@example.com"]
        return subprocess.check_output(["git", "-C", self.root, *options, *arguments], text=True).strip()

    def commit(self):
        self.git("add", ".")
        self.git("commit", "-qm", "Change")
        return self.git("rev-parse", "HEAD")

    def expect(self, check, status, *parts, environment=None):
        run = subprocess.run([sys.executable, lint.__file__, check, "--root", self.root], env=environment,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(run.returncode, status, run.stdout)
        for part in parts:
            self.assertIn(part, run.stdout)
        return run.stdout

    def test_a_fault_fails_in_a_new_file_but_not_in_an_exempt_one(self):
        for check, name, text, finding in FAULTS:
            with self.subTest(check=check, name=name):
                self.write(name, text)
                self.exempt()
                self.expect(check, 1, name, finding)
                for line in (name, f"old -> {name}"):
                    self.exempt(line)
                    self.expect(check, 0)
            (self.root / name).unlink()

    def test_types_are_not_checked_in_tests(self):
        for check, name, text, _ in FAULTS:
            if check in ("mypy", "tsc"):
                self.write(f"tests/{name}", text)
                self.expect(check, 0)

    def test_new_files_may_use_exempt_files_with_faults(self):
        self.write("old.js", '/** @type {number} */\nexport const count = "one";\n')
        self.write("new.js", 'import {count} from "./old.js";\nconsole.log(count.toFixed());\n')
        self.write("old.py", 'count: int = "one"\n')
        self.write("new.py", "import old\nprint(old.count + 1)\n")
        self.write("old.hpp", MOVED)
        self.write("new.cpp", '#include "old.hpp"\n')
        self.exempt("old.js", "old.py", "old.hpp")
        for check in ("tsc", "mypy", "clang_tidy"):
            self.expect(check, 0, "1 files")

    def test_only_code_in_compile_fail_need_not_compile(self):
        self.write("tests/compile_fail/broken.cpp", "int f() { return g(); }\n")
        self.expect("clang_tidy", 0)

    def test_wrong_lengths_of_strings_are_found(self):
        wrong = ["'x', 5", "0, 'x'", "-4, 'x'", "9'000'000, 'x'", "text, 0", "text, -1", "text, 0x1000000", '"ab", 9']
        cases = list(enumerate([*wrong, "900'000, 'x'", "text, 3"], start=2))
        lines = [f"void f{line}(const char* text) {{ std::string a({arguments}); }}\n" for line, arguments in cases]
        self.write("a.hpp", "#include <string>\n" + "".join(lines))
        output = self.expect("clang_tidy", 1, "string-constructor")
        self.assertEqual([arguments for line, arguments in cases if f"a.hpp:{line}:" in output], wrong)

    def test_a_unit_is_checked_again_only_after_a_change(self):
        self.write("a.cpp", "#include <outer.hpp>\n")
        self.write("b.cpp", "#include <old.hpp>\nint share() { return TOTAL / kParts; }\n")
        self.write("include/old.hpp", "const int kParts = 1;\n")
        self.write("include/outer.hpp", '#pragma once\n#include "z.hpp"\n')
        self.write("include/z.hpp", "#pragma once\n")
        self.exempt("include/old.hpp")
        unity = self.root / "build/dev/Unity/unity_0_cxx.cxx"
        self.write(unity, f'#include "{self.root}/a.cpp"\n#include "{self.root}/b.cpp"\n')
        command = f"c++ -DTOTAL=6 -I{self.root}/include -ffold-simple-inlines -c {unity}"
        self.write("build/dev/compile_commands.json", json.dumps([{"file": str(unity), "command": command}]))
        self.expect("clang_tidy", 0, "a.cpp and 3 more")
        self.assertNotIn("a.cpp", self.expect("clang_tidy", 0))
        self.write("include/old.hpp", "const int kParts = 0;\n")
        for _ in range(2):
            self.expect("clang_tidy", 1, "b.cpp:2:", "DivideZero")
        self.write("include/z.hpp", "#pragma once\n" + NULL)
        self.expect("clang_tidy", 1, "include/z.hpp:4:", "NullDereference")

    def test_another_clone_checks_only_the_units_that_differ(self):
        def configure(*more):
            commands = [f"c++ -I{self.root}/include -DDATA={self.root}/build/dev/data -c a.cpp", *more]
            entries = [{"file": f"{self.root}/a.cpp", "command": command} for command in reversed(commands)]
            self.write("build/dev/compile_commands.json", json.dumps(entries))

        self.write("a.cpp", "#include <a.hpp>\n")
        self.write("include/a.hpp", "#pragma once\n")
        self.write("b.cpp", "int f();\n")
        configure()
        self.expect("clang_tidy", 0, "a.cpp and 1 more", "b.cpp and 0 more")
        self.root = shutil.copytree(self.root, pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve() / "clone")
        configure("c++ -DOTHER -o CMakeFiles/run-a.dir/a.cpp.o -c a.cpp")
        self.assertNotIn(".cpp", self.expect("clang_tidy", 0))
        self.write("include/a.hpp", "#pragma once\n" + NULL)
        self.assertNotIn("b.cpp", self.expect("clang_tidy", 1, "NullDereference"))

    def test_the_record_forgets_the_units_that_were_not_needed(self):
        passed = clang_tidy.PassedUnits()
        for time, key in enumerate("abc"):
            passed.add(key)
            os.utime(passed.folder / key, (time, time))
        self.assertTrue(passed.has("a"))
        with unittest.mock.patch.object(clang_tidy, "MAX_PASSED", 2):
            passed.trim()
        self.assertEqual([key for key in "abc" if passed.has(key)], ["a", "c"])

    def test_the_list_names_only_files_that_exist(self):
        self.write("moved.py", "")
        self.exempt("old.py")
        self.expect("exempt", 1, "old.py does not exist")
        self.exempt("old.py -> moved.py")
        self.expect("exempt", 0, "git does not have the commit")

    def test_the_list_only_shrinks(self):
        for name in ("a.py", "b.py"):
            self.write(name, "")
        (self.root / "tests/lint/exempt.txt").unlink()
        self.git("init", "-q")
        commit = self.commit()
        self.git("mv", "a.py", "moved.py")
        self.write("new.py", "")
        self.exempt("a.py -> moved.py", "b.py", commit=commit)
        self.commit()
        self.expect("exempt", 0)
        self.exempt("b.py", "new.py", commit=commit)
        self.expect("exempt", 1, "new.py was added")
        self.exempt("b.py", "b.py -> new.py", commit=commit)
        self.expect("exempt", 1, "b.py has two lines")
        self.exempt("b.py", commit=commit)
        self.commit()
        self.exempt("a.py -> new.py", "b.py", commit=commit)
        self.expect("exempt", 1, "a.py was added")

    def test_a_missing_tool_skips_a_check_unless_tools_are_required(self):
        without_tools = {"PATH": str(self.root)}
        self.expect("shellcheck", tools.SKIPPED, "shellcheck is missing", environment=without_tools)
        for variable in ("PENSTOCK_REQUIRE_TOOLS", "CI"):
            self.expect("shellcheck", 1, "shellcheck is missing", environment=without_tools | {variable: "1"})


if __name__ == "__main__":
    for program in ["git", *(program for _, program, _, _ in lint.CHECKS.values())]:
        tools.find(program)
    os.environ["GIT_CONFIG_GLOBAL"] = "/nonexistent"
    unittest.main()
