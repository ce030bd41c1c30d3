#!/usr/bin/env python3
"""Passes the output of ctest on, and adds the ten slowest tests before its closing lines.

If a GoogleTest program fails, ctest prints the output of all its cases. This leaves out the cases that passed.
"""

import re
import sys

sys.stdin.reconfigure(errors="replace")  # some tests print bytes that are not UTF-8
times = []
case = ""  # the output of a case that has not ended
before = ""  # the previous line
for line in sys.stdin:
    result = re.search(r"Test +#\d+: (\S+) [ .]*.*?([\d.]+) sec", line)
    is_closing = "tests passed," in line
    if "[       OK ]" in line:
        if "Sanitizer" in case or "runtime error:" in case:  # such a report fails the program, but not the case
            print(case + line, end="")
        case = ""
    elif line.startswith("[----------]") or (line == "\n" and before.startswith("[----------]")):
        pass
    elif line.startswith("[ RUN      ]") or (case and not (result or is_closing or "[  FAILED  ]" in line)):
        case += line
    else:
        print(case, end="")  # it failed, or its program crashed
        case = ""
        if result:
            times.append((float(result[2]), result[1]))
        if is_closing:
            print("The ten slowest tests:")
            for seconds, name in sorted(times, reverse=True)[:10]:
                print(f"  {seconds:6.1f} s  {name}")
            print()
        print(line, end="", flush=True)
    before = line
print(case, end="")
