#!/usr/bin/env python3
"""Usage: check.py runtime|cluster COMPILER [OPTION...]

Compiles the sources that use locks or protected data. They form one unit, so that the compiler parses each header only once.
"""

import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
PARTS = {"runtime": ("runtime",), "cluster": ("client", "proto", "scheduler", "worker", "tests/locks")}
LOCKS = re.compile(r"\b(Mutex|MutexLock|UniqueLock|PENSTOCK_GUARDED_BY|PENSTOCK_REQUIRES)\b|_mutex\(\)")
# The folders that are built only if a library is installed.
NEEDS = {"kafka": "librdkafka/rdkafka.h", "mqtt": "mosquitto.h", "net": "boost/asio.hpp", "parquet": "parquet/api/reader.h",
         "postgres": "libpq-fe.h", "s3": "pugixml.hpp", "tls": "openssl/ssl.h"}


def uses_locks(source, locking_headers):
    """A source that has forgotten its only lock is found through its header, as driver_status.cpp through driver.hpp."""
    text = source.read_text()
    own = [name for name in re.findall(r'#include "(.*)"', text) if source.stem.startswith(pathlib.Path(name).stem)]
    return LOCKS.search(text) or any(header.endswith(name) for header in locking_headers for name in own)


def lines_of_unit(part):
    for folder in PARTS[part]:
        headers = [str(path) for path in (ROOT / folder).rglob("*.hpp") if LOCKS.search(path.read_text())]
        for source in sorted((ROOT / folder).rglob("*.cpp")):
            if folder == "tests/locks" or uses_locks(source, headers):
                name = source.relative_to(ROOT)
                needs = [f"__has_include(<{NEEDS[each]}>)" for each in name.parts if each in NEEDS]
                yield f'#if {" && ".join(needs) or 1}\n#include "{name}"\n#endif\n'


def main():
    unit = "".join(lines_of_unit(sys.argv[1]))
    print(f"checking {unit.count('#endif')} sources", flush=True)
    sys.exit(subprocess.run([*sys.argv[2:], "-x", "c++", "-"], input=unit, text=True, check=False).returncode)


if __name__ == "__main__":
    main()
