#!/usr/bin/env python3
"""service_test.py PROGRAM: stops the service example, and checks that the next run completes its batch."""

import pathlib
import subprocess
import sys
import tempfile

with tempfile.TemporaryDirectory() as folder:
    log = pathlib.Path(folder) / "orders.log"
    for text, batch in (("1\n2\n3\n4\n", "1 2 3"), ("5\n6\n7\n", "4 5 6"), ("8\n9\n", "7 8 9")):
        with log.open("a") as file:
            file.write(text)
        with subprocess.Popen([sys.argv[1], log, "orders.db"], cwd=folder, stdout=subprocess.PIPE, text=True) as service:
            line = service.stdout.readline()
            service.terminate()
            rest = service.communicate(timeout=60)[0]
        assert (line.strip(), rest, service.returncode) == (batch, "", 0), (line, rest, service.returncode)
