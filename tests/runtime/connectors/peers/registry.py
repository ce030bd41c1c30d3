"""registry.py [CERTIFICATE KEY]: a schema registry in memory. Prints its port, and serves until its input ends.

It has the routes that Penstock uses. A POST to /control changes its behaviour with a JSON object: "status" answers all requests with
that status, "login" demands that USER:PASSWORD, "read_only" refuses new schemas, and "delay" waits so many seconds before each answer.
The answer to /control is the number of other requests so far.
"""

import base64
import http.server
import json
import ssl
import sys
import threading
import time
import urllib.parse

schemas = []
subjects = {}
control = {}
requests = []


def stored(number):
    if not 0 < number <= len(schemas):
        return 404, {"error_code": 40403, "message": "Schema not found"}
    return 200, schemas[number - 1] | {"id": number}


def register(subject, schema):
    if control.get("read_only"):
        return 409, {"error_code": 409, "message": "Schema being registered is incompatible with an earlier schema"}
    if schema not in schemas:
        schemas.append(schema)
    subjects.setdefault(subject, []).append(schemas.index(schema) + 1)
    return 200, {"id": subjects[subject][-1]}


def answer_to(path, body):
    match [urllib.parse.unquote(part) for part in urllib.parse.urlsplit(path).path.split("/")[1:]]:
        case ["schemas", "ids", number]:
            return stored(int(number))
        case ["schemas", "guids", guid]:  # The last digits of a GUID are the id.
            return stored(int(guid.split("-")[4], 16))
        case ["subjects", subject, "versions"]:
            return register(subject, body)
        case ["subjects", subject, "versions", version] if subject in subjects:
            return stored(subjects[subject][int(version) - 1])
        case ["subjects", subject] if subject in subjects:
            return stored(next((number for number in subjects[subject] if schemas[number - 1] == body), 0))
        case ["subjects", *_]:
            return 404, {"error_code": 40401, "message": "Subject not found"}
    return 404, {"error_code": 404, "message": "HTTP 404 Not Found"}


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, body):
        if self.path == "/control":
            control.clear()
            control.update(body)
            return 200, len(requests)
        requests.append(self.path)
        time.sleep(control.get("delay", 0))
        login = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic ")).decode()
        if "status" in control:  # Like a careless proxy, it repeats the login.
            return control["status"], {"error_code": control["status"], "message": f"no service for {login}"}
        if login != control.get("login", login):
            return 401, {"error_code": 401, "message": f"{login} is not authorised"}
        return answer_to(self.path, body)

    def do_GET(self):  # noqa: N802 (the base class chooses this name)
        status, answer = self.answer(json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "null"))
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())

    do_POST = do_GET  # noqa: N815 (the base class chooses this name)

    def log_message(self, *_):
        pass


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
server.handle_error = lambda *_: None  # A client may leave before its answer.
if len(sys.argv) > 1:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*sys.argv[1:])
    server.socket = context.wrap_socket(server.socket, server_side=True)
threading.Thread(target=server.serve_forever, daemon=True).start()
print(server.server_port, flush=True)
sys.stdin.read()
