#!/usr/bin/env python3
"""Builds programs whose other code, macros and options meet an installed Penstock: neighbours_test.py PREFIX [unittest options]"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

PREFIX = pathlib.Path(sys.argv.pop(1)).resolve()
HERE = pathlib.Path(__file__).resolve().parent
os.environ["PKG_CONFIG_PATH"] = str(next(PREFIX.rglob("penstock.pc")).parent)
STREAM = """
#include <iostream>
#include <penstock/runtime.hpp>
int main() {
  const auto numbers = penstock::from_iterable(std::vector{21});
  numbers.map([](int x) { return 2 * x; }).sink([](int x) { std::cout << x; });
  return penstock::run(numbers);
}
"""
TASK = """
#include <penstock/penstock.hpp>
int main() {
  penstock::init();
  std::cout << penstock::Client::local({.workers = 1}).submit([](int x) { return 2 * x; }, 21).get();
}
"""
OTHER_ASIO = """
#include <utility>
#include <asio.hpp>
int other() {
  asio::io_context context;
  asio::steady_timer timer(context, std::chrono::milliseconds(5));
  int calls = 0;
  timer.async_wait([&](auto) { ++calls; });
  asio::post(asio::any_io_executor(context.get_executor()), [&] { ++calls; });
  asio::co_spawn(context, [&]() -> asio::awaitable<void> { co_await timer.async_wait(asio::use_awaitable); ++calls; }, asio::detached);
  context.run();
  return calls;
}
"""


def call(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, check=False, **options)


class Neighbours(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def compile(self, source, *options, package="penstock-runtime", compiler="g++"):
        (self.folder / "main.cpp").write_text(source)
        flags = call("pkg-config", "--cflags", "--libs", package).stdout.split()
        return call(compiler, "-std=c++20", "main.cpp", *flags, *options, cwd=self.folder)

    def output(self, source, *options, **choices):
        built = self.compile(source, *options, **choices)
        self.assertEqual(built.returncode, 0, built.stderr[:3000])
        done = call(self.folder / "a.out")
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def first_error(self, source, *options, **choices):
        lines = self.compile(source, "-fsyntax-only", "-Wfatal-errors", *options, **choices).stderr.splitlines()
        return next((line for line in lines if "error: " in line), "no error")

    def test_a_setting_that_changes_a_layout_stops_the_build_with_its_name(self):
        for option in ("-D_GLIBCXX_DEBUG", "-D_GLIBCXX_USE_CXX11_ABI=0", "-DASIO_DISABLE_EPOLL", "-DASIO_DISABLE_THREADS",
                       "-DASIO_ENABLE_HANDLER_TRACKING", "-DASIO_RECYCLING_ALLOCATOR_CACHE_SIZE=8", "-DASIO_USE_TS_EXECUTOR_AS_DEFAULT",
                       "-fshort-enums", "-fshort-wchar", "-fpack-struct=4", "-fno-rtti", "-fno-exceptions"):
            with self.subTest(option):
                self.assertIn(option.removeprefix("-D").split("=")[0], self.first_error(STREAM, option))
        self.assertIn("-fsized-deallocation", self.first_error(STREAM, "-fno-sized-deallocation"))
        self.assertIn("-std=c++20", self.first_error(STREAM, "-std=c++17"))
        self.assertIn("#pragma pack", self.first_error("#pragma pack(4)\n" + STREAM))

    def test_settings_that_keep_the_layouts_work(self):
        self.assertEqual(self.output(STREAM, "-std=c++23", "-D_GLIBCXX_ASSERTIONS", "-DNDEBUG", "-DASIO_NO_DEPRECATED", "-funsigned-char",
                                     "-fvisibility=hidden", "-fsanitize=address,undefined"), "42")

    def test_thread_sanitizer_gets_a_note_that_the_libraries_lack_it(self):
        built = self.compile(STREAM, "-fsyntax-only", "-fsanitize=thread", "-Werror", "-Wno-tsan")
        self.assertEqual(built.returncode, 0, built.stderr)
        self.assertIn("-DPENSTOCK_SANITIZE=thread", built.stderr)

    def test_the_first_error_with_the_keywords_of_qt_names_the_remedy(self):
        for header in ("runtime", "penstock", "task", "emitter"):
            self.assertIn("QT_NO_EMIT", self.first_error(f"#define emit\n#include <penstock/{header}.hpp>"))
        between = "#include <penstock/runtime.hpp>\n#define emit\n#include <penstock/penstock.hpp>"
        self.assertIn("QT_NO_EMIT", self.first_error(between))

    def test_other_macros_of_qt_x11_and_ncurses_change_nothing(self):
        macros = ("slots", "signals public", "foreach(a, b)", "forever for (;;)", "None 0L", "Bool int", "Status int", "True 1",
                  "False 0", "timeout(delay) wtimeout(stdscr, delay)")
        headers = "".join(f"#include <penstock/{name}.hpp>\n" for name in ("penstock", "codec", "formats", "event_time", "persist"))
        self.assertEqual(self.first_error("".join(f"#define {each}\n" for each in macros) + headers + "Status s = True;"), "no error")

    def test_one_source_can_use_boost_asio_too(self):
        boost = "#include <utility>\n#include <boost/asio.hpp>\n"
        self.assertEqual(self.output(boost + STREAM + "#include <asio.hpp>\nboost::asio::io_context context;"), "42")
        self.assertEqual(self.first_error(STREAM + boost), "no error")

    def test_the_libraries_take_no_names_of_boost_or_of_other_protocols(self):
        names = call("nm", "--demangle", "--extern-only", *PREFIX.rglob("libpenstock*.a")).stdout
        self.assertIn("penstock_boost::", names)
        self.assertNotRegex(names, r"\bboost::|_2eproto")

    @unittest.skipUnless(shutil.which("micromamba"), "it gets other versions of Asio from conda-forge")
    def test_another_version_of_asio_works_or_is_named(self):
        (self.folder / "other.cpp").write_text(OTHER_ASIO)
        program = STREAM.replace("int main() {", "int other();\nint main() { std::cout << other();")
        self.assertEqual(self.compile(program, "-c").returncode, 0)
        libraries = call("pkg-config", "--libs", "penstock-runtime").stdout.split()
        refusals = 0
        for version in "1.22", "1.24", "1.27", "1.29", "1.36":
            subprocess.run(["micromamba", "create", "--yes", "--quiet", "--no-deps", "--prefix", self.folder / version,
                            "--override-channels", "--channel", "conda-forge", f"asio={version}"], check=True)
            subprocess.run(["g++", "-std=c++20", "-O2", "-fPIC", "-w", f"-I{version}/include", "-c", "other.cpp"], cwd=self.folder, check=True)
            for linker in "bfd", "mold":
                with self.subTest(version=version, linker=linker):
                    built = call("g++", "main.o", "other.o", *libraries, f"-fuse-ld={linker}", "-Wl,--gc-sections", cwd=self.folder)
                    if built.returncode == 0:
                        self.assertEqual(call(self.folder / "a.out", timeout=120).stdout, "342")
                    else:
                        self.assertIn("another_version_of_Asio", built.stderr)
                        refusals += 1
                        last_refused = shutil.copy(self.folder / "other.o", self.folder / "refused.o")
        self.assertGreater(refusals, 0)
        subprocess.run(["g++", "-shared", "-o", "libother.so", last_refused], cwd=self.folder, check=True)
        self.assertEqual(self.compile(STREAM, "-Wl,--no-as-needed", self.folder / "libother.so").returncode, 0)
        self.assertIn("another version of Asio", call(self.folder / "a.out", timeout=120).stderr)

    def test_the_worker_of_a_library_has_initialised_its_host(self):
        (self.folder / "host.cpp").write_text("""
            #include <vector>
            std::vector<int> factors{2};
            int factor() { return factors.empty() ? 0 : factors[0]; }
            void run();
            int main() { run(); }""")
        library = """
            #include <penstock/penstock.hpp>
            int factor();
            void run() { std::cout << penstock::Client::local({.workers = 1}).submit([](int x) { return factor() * x; }, 21).get(); }"""
        self.assertEqual(self.compile(library, "-shared", "-fPIC", "-o", "libjob.so", package="penstock").returncode, 0)
        for options in [], ["-no-pie", "-Wl,-z,now"]:
            subprocess.run(["g++", "host.cpp", self.folder / "libjob.so", *options], cwd=self.folder, check=True)
            self.assertEqual(call(self.folder / "a.out", timeout=120).stdout, "42")

    def test_a_library_with_only_tasks_has_no_worker_of_its_own(self):
        library = "#include <penstock/penstock.hpp>\nint twice(int x) { return 2 * x; }\nPENSTOCK_TASK(twice)"
        self.assertEqual(self.compile(library, "-shared", "-fPIC", package="penstock").returncode, 0)
        self.assertNotIn(".penstock.worker", call("readelf", "--wide", "--sections", self.folder / "a.out").stdout)

    def test_a_program_can_have_a_cluster_proto_of_its_own(self):
        (self.folder / "cluster.proto").write_text('syntax = "proto3"; package shop; message Site { string name = 1; }')
        subprocess.run(["protoc", "--cpp_out=.", "cluster.proto"], cwd=self.folder, check=True)
        self.assertEqual(self.output('#include "cluster.pb.cc"\n' + TASK, package="penstock"), "42")

    def test_fast_math_keeps_the_rules_for_nan_and_zero(self):
        for compiler in "g++", "clang++-16":
            with self.subTest(compiler):
                self.assertEqual(self.output((HERE / "fast_math.cpp").read_text(), "-O2", "-ffast-math", compiler=compiler).split(),
                                 ["1", "nan", "nan", "1", "nan", "nan", "2", "refused", "refused", "refused", "same"])


if __name__ == "__main__":
    unittest.main()
