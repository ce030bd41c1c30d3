#!/usr/bin/env python3
"""Runs the real .ci/run and release check in clones of a small project, whose test.sh compiles and runs one program."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[1]
REAL = (".ci/run", ".gitignore", "deploy/shared-build.sh", "tests/kept_copy.sh", "tests/release_check.sh", "tests/stages.sh")
EMPTY = (".dockerignore", "CMakeLists.txt", "CMakePresets.json", "deploy/Dockerfile", "deploy/cmake/compile.sh",
         "deploy/install-arrow.sh", "deploy/install-packages.sh", "tests/deploy/test", "tests/engines/billing.py",
         "tests/engines/engine.py", "tests/install/test", "tests/integration/deploy.cmake",
         "tests/integration/cluster_test.py", "examples/sales.cpp",
         "tests/integration/own_libraries_test.py", "tests/lint/install.sh", "tests/lint/lint.py", "tests/onnxruntime.sh",
         "tests/s3_servers.sh", "tests/sanitizers.sh", "tests/support/use_clang.sh",
         *(f"{folder}/CMakeLists.txt" for folder in ("client", "examples", "proto", "runtime", "scheduler", "worker")))
IMAGES = "'-L deploy -E run_script'"
TEST_SH = """#!/bin/sh -e
mkdir -p build/dev
printf 'rule copy\\n  command = echo compiled && cp $in $out\\nbuild object: copy ../../source\\n' >build/dev/build.ninja
ninja -C build/dev | grep -x compiled || true
echo "tested $(cat build/dev/object) with '$*'" $(ls . build/dev)
[ "$*" != "$FAILING" ]
"""


class Stages(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="stages with spaces ")))
        # On a busy machine, a process with the lowest priority would take minutes.
        (self.folder / "nice").write_text('#!/bin/sh\nshift 2\nexec "$@"\n')
        (self.folder / "nice").chmod(0o755)

    def run_in_new_clone(self, files=None, command=(".ci/run",), failing="nothing"):
        clone = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        texts = dict.fromkeys(EMPTY, "#!/bin/sh\n") | {name: (ROOT / name).read_text() for name in REAL}
        for name, text in (texts | {"test.sh": TEST_SH, "source": "first"} | (files or {})).items():
            (clone / name).parent.mkdir(parents=True, exist_ok=True)
            (clone / name).write_text(text)
            (clone / name).chmod(0o644 if name == "source" else 0o755)
            os.utime(clone / name, (0, 0))  # only the contents can tell that a file has changed
        ended = subprocess.run(command, cwd=clone, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                               env=os.environ | {"XDG_CACHE_HOME": str(self.folder / "cache"), "FAILING": failing,
                                                 "PATH": f"{self.folder}:{os.environ['PATH']}"})
        shutil.rmtree(clone)
        self.assertEqual(ended.returncode, int(failing != "nothing"), ended.stdout)
        return ended.stdout

    def test_another_clone_compiles_only_what_differs(self):
        self.assertIn("compiled\ntested first", self.run_in_new_clone())
        self.assertNotIn("compiled\n", self.run_in_new_clone())
        self.assertIn("compiled\ntested other", self.run_in_new_clone({"source": "other"}))
        self.assertIn("compiled\ntested first", self.run_in_new_clone())

    def test_no_file_or_program_of_an_earlier_clone_is_left(self):
        self.assertIn("deleted", self.run_in_new_clone({"deleted/file": ""}))
        program = self.folder / "cache/penstock/ci/checkout/build/dev/deleted_program"
        program.touch(0o755)
        self.assertNotIn("deleted", self.run_in_new_clone())

    def test_a_change_that_ninja_cannot_see_compiles_everything_again(self):
        self.run_in_new_clone({"CMakeLists.txt": 'option(CHECKS "" ON)\n'})
        self.assertIn("compiled\n", self.run_in_new_clone({"CMakeLists.txt": 'option(CHECKS "" OFF)\n'}))

    def test_the_images_are_skipped_only_after_they_have_passed_with_the_same_files(self):
        self.assertIn(IMAGES, self.run_in_new_clone(failing=IMAGES.strip("'")))
        self.assertIn(IMAGES, self.run_in_new_clone())
        output = self.run_in_new_clone({"source": "other"})
        self.assertNotIn(IMAGES, output)
        self.assertIn("The stage deploy has NOT run", output.splitlines()[-1])
        self.assertIn(IMAGES, self.run_in_new_clone(command=(".ci/run", "deploy")))
        self.assertIn(IMAGES, self.run_in_new_clone({"deploy/Dockerfile": "changed"}))

    def test_images_that_have_failed_or_lacked_docker_run_again(self):
        self.run_in_new_clone()
        self.run_in_new_clone(command=(".ci/run", "deploy"), failing=IMAGES.strip("'"))
        self.assertIn(IMAGES, self.run_in_new_clone({"source": "***Skipped"}))
        self.assertIn(IMAGES, self.run_in_new_clone())

    def test_files_that_git_ignores_are_not_copied(self):
        self.run_in_new_clone({"deploy/.gitignore": "/.env\n", "deploy/.env": "a token"})
        self.assertEqual([file.name for file in (self.folder / "cache").rglob("deploy/.*")], [".gitignore"])

    def test_the_last_line_says_if_the_sanitizers_were_not_compiled_in_time(self):
        output = self.run_in_new_clone({"tests/sanitizers.sh": '#!/bin/sh\n[ -z "$PENSTOCK_BUILD_SECONDS" ] || exit 124\n'})
        self.assertIn("The stage sanitizers has NOT run", output.splitlines()[-1])

    def test_an_error_of_the_sanitizers_build_fails_the_run(self):
        output = self.run_in_new_clone({"tests/sanitizers.sh": "#!/bin/sh\nexit 1\n"}, failing="the sanitizers")
        self.assertRegex(output, "sanitizers +FAILED")

    def test_the_release_check_builds_from_nothing_and_runs_the_images(self):
        self.run_in_new_clone()
        output = self.run_in_new_clone(command=("sh", "-ec", "tests/release_check.sh images; tests/release_check.sh images"))
        self.assertEqual(output.count("compiled\ntested first with '-L deploy'"), 2)


if __name__ == "__main__":
    unittest.main()
