"""The base of the tests that call the store through tool.cpp, whose path is their first argument."""

import contextlib
import hashlib
import json
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

from servers import SECRET, Relay

TOOL = sys.argv.pop(1)
PATH = "s3://bucket/key"


class Refusal(Exception):
    """The store has thrown a plain Error."""


class Outage(Exception):
    """The store has thrown Unavailable."""


def digest(content):
    return hashlib.sha256(content).hexdigest()


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "the condition has not become true"
        time.sleep(0.01)


def found(request):
    """Answers like a server that has the object."""
    request.answer(200, "content", {"ETag": '"tag"'})


class Tool:
    """One process with a store. Calling this object makes a call there, and returns its result."""

    def __init__(self, environment):
        self.process = subprocess.Popen([TOOL], env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")

    def __call__(self, call, path=PATH, **arguments):
        self.begin(call, path, **arguments)
        return self.result()

    def begin(self, call, path=PATH, **arguments):
        print(json.dumps({"call": call, "path": path, **arguments}), file=self.process.stdin, flush=True)

    def stop(self):
        print(file=self.process.stdin, flush=True)

    def result(self):
        line = self.process.stdout.readline()
        assert SECRET not in line, line
        (kind, value), = json.loads(line).items()
        if kind != "result":
            raise {"error": Refusal, "outage": Outage}[kind](value)
        return value

    def paths(self, prefix, **arguments):
        return sorted(entry["path"] for entry in self("list", prefix, **arguments))

    def upload(self, path, content):
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(content)
            return self("upload", path, file=file.name, mark="mark-" + digest(content)[:8])

    def close(self):
        self.process.communicate()
        assert self.process.returncode == 0, self.process.returncode


class StoreCase(unittest.TestCase):
    """Each test has a folder and a relay. Unless a subclass sets `server`, the relay is a mock."""

    server = None

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.relay = self.enterContext(Relay(self.server, hook=None if self.server else found))

    def tool(self, endpoint=None, **variables):
        environment = (endpoint or self.relay).environment(HOME=self.folder, **variables)
        return self.enterContext(contextlib.closing(Tool(environment)))

    def file(self, name, text):
        path = self.folder / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        return str(path)

    def script(self, *hooks, operation=None):
        """Applies one hook to each of the next requests, or to those of one operation."""
        rest = iter(hooks)
        usual = (lambda _: None) if self.server else found
        self.relay.hook = lambda request: (next(rest, usual) if operation in (None, request.operation) else usual)(request)

    def refusal(self, pattern):
        return self.assertRaisesRegex(Refusal, pattern)

    def outage(self, pattern):
        return self.assertRaisesRegex(Outage, pattern)

    def assert_stops(self, tool):
        """The tool needs LONG_TIMEOUTS, so that only the stop can end its call."""
        tool.stop()
        with self.outage("was stopped"):
            tool.result()
