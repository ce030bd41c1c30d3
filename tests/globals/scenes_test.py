#!/usr/bin/env python3
"""scenes_test.py PROGRAM [NAME...] runs the programs of scenes.cpp and set_up_scenes.cpp, and compares their status and output.

With -NAME, it runs all programs but that one.
"""

import os
import pathlib
import re
import subprocess
import sys
import tempfile

SCENES = {
    "stream": "0: 30000 0",
    "shared_process": "0: 30000 0",
    "sweep_without_waits": "0: 1",
    "series_and_wait": "0: 5",
    "series": "0: 5|3: .*the large global variable 'large' has changed.*Wait for a result.*",
    "scratch": "0: 0 6 14 24 36",
    "set_up_and_main": "0: 134 135",
    "advice": "0: .*'prices'.*" + re.escape("client.set_up([](const auto& given) { prices = given; }, prices);") + ".*\n42",
    "changed_after_set_up": "3: 42 .*'prices', which the program has changed after set_up.* 43 .*has cleared .*'prices'.*",
    "set_up_with_an_effect": "0: .*'prices', which the program has changed after set_up.*\n0\n.*changed after set_up.*",
    "empty_map_after_set_up": "0: .*'prices', which the program has changed after set_up.*",
    "list_after_set_up": "0: 1\n.*'fees', which the program has changed after set_up.*",
    "shared_pointer_after_set_up": "0: 3\n.*'rebate', which the program has changed after set_up.*",
    "reset_after_set_up": "0: 123\n0",
    "loaded_by_both": "0: 10\n12",
    "read_by_a_later_set_up": "3: 42\n.*'prices', which the program has changed after set_up.*\n.*changed after set_up.*",
    "pointer_that_was_null": "0: 3+0+3+",
    "set_up_of_one_member": "0: 101",
    "set_up_that_reads_a_pointer": "3: .*the global variable 'text'.*",
    "set_up_that_opens_the_output": "3: .*the workers would overwrite each other's lines.*",
    "held_mutex": "0: 3",
    "result_in_an_array": "3: .*leaves its result in the global variable 'table'.*",
    "surroundings": r"0: one 9 C\.UTF-8 two 3 C",
    "surroundings_of_elements": "0: 0 0 0 0 0",
    "embedded_workers": "0: 42(\n.*has changed the global variable 'prices', but this worker is a part of another process.*){2}",
    "changes_with_an_embedded_worker": "0: 0\n.*another process.*\n42\n.*another process.*\n43\n.*another process.*",
    "number_for_an_embedded_worker": "3: 2 3 .*'offset', but this worker is a part of another process.*",
    "map_that_an_embedded_worker_lacks": "0: .*the global variable 'prices'.*\n.*'prices', but this worker is a part of another process.*",
    "struct_for_an_embedded_worker": "0: (.*'configuration', but this worker is a part of another process.*\n){2}done\n1\ndone\n2",
    "missing_folder": "3: .*lacks the program's working directory '.*/gone'.*",
    "reduction": "0: 4950 9900 14850",
    "code_in_arguments": "0: 3 8 12",
    "state": "0: 10 30 60",
    "result_in_a_global": "3: .*returns nothing, and leaves its result in the global variable 'results'.*",
    "run_on_all": "0: 42",
    "rand": "0: 2",
    "emptied_file": r"3: .*has opened '.*/report\.txt' for writing before penstock::init.*",
}


def problem_of(program, name):
    with tempfile.TemporaryDirectory() as folder:
        variables = {"REPORT": "report.txt"} if name == "emptied_file" else {}
        done = subprocess.run([program, name], capture_output=True, text=True, cwd=folder, env={**os.environ, **variables})
        has_report = not variables or pathlib.Path(folder, "report.txt").read_text() == "heading\n"
    found = f"{done.returncode}: {done.stdout.strip()}"
    # On a slow machine, the scheduler rightly advises more workers.
    is_quiet = all("waits for workers: all of their threads are busy" in line for line in done.stderr.splitlines())
    is_good = re.fullmatch(SCENES[name], found, re.S) and (is_quiet or "global variable" in found or done.returncode != 0) and has_report
    return "" if is_good else f"{name}: {found} {done.stderr}\n"


if __name__ == "__main__":
    chosen = [name for name in sys.argv[2:] if not name.startswith("-")] or [name for name in SCENES if f"-{name}" not in sys.argv]
    sys.exit("".join(problem_of(os.path.abspath(sys.argv[1]), name) for name in chosen) or 0)
