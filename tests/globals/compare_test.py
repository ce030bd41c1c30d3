#!/usr/bin/env python3
"""compare_test.py PROGRAM [KIND...] runs the cases of cases.cpp, and demands the serial result or a refusal with the variable's name.

A KIND says how the program was built: `stripped`, `fixed` for one that is not position-independent, `sanitized`
or `thread_sanitized`.
A `spilling` program keeps each pointer on the stack before it follows it, as clang does with a sanitizer and -O0.
"""

import concurrent.futures
import os
import pathlib
import subprocess
import sys
import tempfile

ADDR_NO_RANDOMIZE = 0x40000
RIGHT = """number array large_array struct string vector large_vector nested array_of_strings mixed_struct pointer unique_pointer
    environment singleton first_value library other_thread like_addresses vector_like_addresses constant_tables lazy_values
    bookkeeping unused_pointer logs seeded_twister seeded_small_engine own_twister own_static_twister
    bits neighbours restarted_generator cache_of_doubles""".split()
REFUSED = {
    "map": "settings::prices", "inner_node": "settings::filled", "hash_table": "settings::hashed",
    "static_map": "settings::registry()::all", "function": "settings::operation", "callback": "settings::callback",
    "path": "settings::path", "descriptor": "settings::descriptor", "twister": "settings::twister", "static_twister": "engine",
    "thread_local_twister": "engine", "small_engine": "settings::small_engine", "own_generator": "settings::shifted",
    "two_pointers": "settings::last", "chosen_struct": "settings::current",
}
HAVE_REMEDY = ["map", "static_map", "function", "descriptor", "twister"]
# These cases may be either right or refused.
EITHER = {
    "fixed": ["function", "callback", "chosen_struct"],
    "sanitized": ["like_addresses"],  # All processes have their heap at the same address.
    "spilling": ["pointer", "lazy_values", "two_pointers"],  # The code does not prove that these words are pointers.
    "without_randomisation": ["mixed_struct", "unused_pointer"],  # All processes have the same addresses.
    # That sanitizer hides the construction of static variables, and its calls hide how a small generator changes.
    "thread_sanitized": ["constant_tables", "static_twister", "small_engine", "own_generator"],
}
RIGHT_IF_STRIPPED = "number struct string vector large_vector singleton other_thread constant_tables lazy_values".split()


def run(program, *arguments):
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run([program, *arguments], capture_output=True, text=True, cwd=folder, env={**os.environ, "CASE_FILE": program})
    is_quiet = not done.stderr or done.stdout != "same"
    return done.stdout if done.returncode == 0 and is_quiet else f"status {done.returncode}: {done.stdout} {done.stderr}"


def problem_of(program, kinds, case, *remedy):
    found = run(program, case, *remedy)
    is_refusal = not found.startswith("status") and "global" in found
    if "stripped" in kinds:
        is_good = found == "same" or (is_refusal and case not in RIGHT_IF_STRIPPED)
    elif any(case in EITHER.get(kind, []) for kind in kinds):
        is_good = found == "same" or is_refusal
    elif case in REFUSED and not remedy:
        is_good = is_refusal and REFUSED[case] + "'" in found and "set_up(" in found
    else:
        is_good = found == "same"
    return "" if is_good else f"{case} {' '.join(remedy)}: {found}\n"


def main(program, *kinds):
    # tests/sanitizers.sh turns the randomisation of addresses off on some kernels.
    if int(pathlib.Path("/proc/self/personality").read_text(), 16) & ADDR_NO_RANDOMIZE:
        kinds += ("without_randomisation",)
    runs = [(case,) for case in [*RIGHT, *REFUSED]] + [(case, "set_up") for case in HAVE_REMEDY]
    if "stripped" in kinds:
        runs = [(case,) for case in [*RIGHT_IF_STRIPPED, "array", "map", "pointer", "like_addresses"]]
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        problems = "".join(pool.map(lambda each: problem_of(os.path.abspath(program), kinds, *each), runs))
    sys.exit(problems or 0)


if __name__ == "__main__":
    main(*sys.argv[1:])
