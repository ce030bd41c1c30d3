"""Real S3 servers on loopback, and a relay that adds delays and faults.

    with Minio() as server, Relay(server, delay=0.03) as relay:
        bucket = server.new_bucket()
        server.put(bucket, "in/a.csv", b"...")
        relay.hook = lambda request: request.fail(503, "SlowDown") if request.number == 0 else None
        subprocess.run([program], env=relay.environment())

The programs are in the folder PENSTOCK_S3_SERVERS, or else where tests/s3_servers.sh installs them. Importing this
module removes the user's settings for AWS and for proxies from the environment. If PENSTOCK_TEST_LIBCURL names a
folder in which another libcurl is installed, the tested programs use that one.
"""

import contextlib
import hashlib
import http.client
import itertools
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import urllib.parse
from pathlib import Path

import boto3
import botocore.auth
import botocore.awsrequest
import botocore.config
import botocore.credentials
import botocore.exceptions

PROGRAMS = Path(os.environ.get("PENSTOCK_S3_SERVERS") or Path(__file__).resolve().parents[3] / "build/s3-servers/bin")
KEY = "AKIAQ7TESTZ4KEY9X2"
SECRET = "wJ4lr+XUtnF/K7MDENGbPxRfiCYz8Qq"
REGION = "us-east-1"
RESERVED_PORTS = []
LIBCURL = os.environ.get("PENSTOCK_TEST_LIBCURL")

for variable in list(os.environ):
    if variable.startswith(("AWS_", "MINIO_", "WEED_", "PENSTOCK_S3_CREDENTIALS")) or variable.lower().endswith("_proxy"):
        del os.environ[variable]
os.environ.update(AWS_CONFIG_FILE="/nonexistent", AWS_SHARED_CREDENTIALS_FILE="/nonexistent", AWS_EC2_METADATA_DISABLED="true")


def require_servers():
    """Skips the whole test unless the servers are installed."""
    if not (PROGRAMS / "minio").exists() or not (PROGRAMS / "weed").exists():
        print("skipped: MinIO and SeaweedFS are missing. Run tests/s3_servers.sh")
        sys.exit(77)


def needs_libcurl(*version):
    """Skips a test if PENSTOCK_TEST_LIBCURL has an older version."""
    found = LIBCURL and re.search(r'LIBCURL_VERSION "(\d+)\.(\d+)', Path(LIBCURL, "include/curl/curlver.h").read_text())
    return unittest.skipIf(found and tuple(map(int, found.groups())) < version, "this libcurl is too old")


def variables_for_libcurl():
    """Returns the variables with which a program loads the libcurl in PENSTOCK_TEST_LIBCURL.

    conda-forge has its oldest versions only with OpenSSL 1.1. That must be loaded first, because pyarrow's libparquet exports
    the same names from a copy of another version. A program puts only its own OpenSSL 3 before that copy.
    """
    if not LIBCURL:
        return {}
    folder = Path(LIBCURL, "lib")
    return {"LD_LIBRARY_PATH": folder, "LD_PRELOAD": " ".join(map(str, folder.glob("lib*.so.1.1"))) or None}


def free_port():
    """Reserves a port until this process exits, in the same way as tests/support/reserved_port.hpp."""
    holder = socket.socket()
    holder.bind(("127.0.0.1", 0))
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    RESERVED_PORTS.append(holder)
    return holder.getsockname()[1]


class Endpoint:
    """A server or a relay. A `with` statement closes it."""

    scheme = "http"
    region = REGION

    @property
    def url(self):
        return f"{self.scheme}://127.0.0.1:{self.port}"

    def environment(self, **changes):
        """Returns the whole environment for a program that uses this endpoint. The value None removes a variable."""
        values = {**os.environ, "AWS_ENDPOINT_URL": self.url, "AWS_REGION": self.region, "AWS_ACCESS_KEY_ID": KEY,
                  "AWS_SECRET_ACCESS_KEY": SECRET, **variables_for_libcurl(), **changes}
        return {name: str(value) for name, value in values.items() if value is not None}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class Server(Endpoint):
    """A server whose port and data survive kill(). start() or a `with` statement starts it. `client` is from boto3."""

    certificate = None

    def __init__(self):
        self.folder = Path(tempfile.mkdtemp(prefix="penstock-s3-"))
        self.port = free_port()
        self.process = None
        self.client = None
        self.buckets = itertools.count()

    def __enter__(self):
        return self.start()

    def new_client(self, service="s3", attempts=5):
        config = botocore.config.Config(s3={"addressing_style": "path"}, retries={"total_max_attempts": attempts},
                                        request_checksum_calculation="when_required",
                                        response_checksum_validation="when_required")
        return boto3.client(service, endpoint_url=self.url, region_name=self.region, aws_access_key_id=KEY,
                            aws_secret_access_key=SECRET, verify=self.certificate, config=config)

    def start(self):
        """Returns when the server can store an object."""
        if self.process:
            return self
        command, variables = self.command()
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(command, env={"HOME": str(self.folder), "PATH": os.defpath, **variables},
                                            cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.client = self.client or self.new_client()
        probe = self.new_client(attempts=1)
        deadline = time.monotonic() + 120
        while True:
            try:
                with contextlib.suppress(probe.exceptions.BucketAlreadyOwnedByYou, probe.exceptions.BucketAlreadyExists):
                    probe.create_bucket(Bucket="probe")
                probe.put_object(Bucket="probe", Key="probe", Body=b"probe")
                return self
            except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError) as error:
                if self.process.poll() is not None or time.monotonic() > deadline:
                    self.kill()
                    raise RuntimeError("the server has not started:\n" + (self.folder / "log").read_text()[-4000:]) from error
                time.sleep(0.05)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def restart(self):
        self.kill()
        self.start()

    def close(self):
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def new_bucket(self, **options):
        name = f"bucket-{next(self.buckets)}"
        self.client.create_bucket(Bucket=name, **options)
        return name

    def put(self, bucket, key, content, **options):
        """Returns the ETag."""
        return self.client.put_object(Bucket=bucket, Key=key, Body=content, **options)["ETag"].strip('"')

    def get(self, bucket, key):
        return self.client.get_object(Bucket=bucket, Key=key)["Body"].read()

    def delete(self, bucket, key):
        self.client.delete_object(Bucket=bucket, Key=key)

    def keys(self, bucket, prefix=""):
        pages = self.client.get_paginator("list_objects_v2").paginate(Bucket=bucket, Prefix=prefix)
        return sorted(entry["Key"] for page in pages for entry in page.get("Contents", []))

    def uploads(self, bucket):
        """Returns the key and the ID of each open upload. MinIO lists only those since its last start."""
        return [(entry["Key"], entry["UploadId"]) for entry in self.client.list_multipart_uploads(Bucket=bucket).get("Uploads", [])]


class Minio(Server):
    """With `tls`, programs need AWS_CA_BUNDLE=server.certificate, and no relay can be used."""

    def __init__(self, tls=False, region=REGION):
        super().__init__()
        self.region = region
        certificates = self.folder / "certificates"
        certificates.mkdir()
        if tls:
            self.scheme, self.certificate = "https", str(certificates / "public.crt")
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                            "-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1", "-out", self.certificate,
                            "-keyout", certificates / "private.key"], check=True, capture_output=True)

    def command(self):
        return ([PROGRAMS / "minio", "server", "--quiet", "--address", f"127.0.0.1:{self.port}", "--certs-dir",
                 self.folder / "certificates", self.folder / "data"],
                {"MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_SITE_REGION": self.region, "MINIO_UPDATE": "off",
                 "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off", "MINIO_DOMAIN": "localhost", "MINIO_CI_CD": "on",
                 "MINIO_API_REQUESTS_MAX": "1000", "MINIO_API_ODIRECT": "off"})


class Seaweed(Server):
    """This server delays writes during the first 15 seconds after each start, so prefer Minio for restarts."""

    def __init__(self):
        super().__init__()
        names = ["s3.port.grpc"] + [f"{part}.port{kind}" for part in ("master", "volume", "filer") for kind in ("", ".grpc")]
        self.ports = {name: free_port() for name in names}
        identity = {"name": "test", "credentials": [{"accessKey": KEY, "secretKey": SECRET}],
                    "actions": ["Admin", "Read", "Write", "List", "Tagging"]}
        (self.folder / "s3.json").write_text(json.dumps({"identities": [identity]}))

    def command(self):
        return ([PROGRAMS / "weed", "-logtostderr", "server", f"-dir={self.folder}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
                 "-master.telemetry=false", "-master.peers=none", "-master.electionTimeout=200ms", "-master.volumeSizeLimitMB=1024",
                 "-volume.max=1000", "-volume.minFreeSpace=0", "-filer.localSocket=filer.sock", "-s3", "-s3.config=s3.json",
                 "-s3.ip.bind=127.0.0.1", "-s3.localSocket=s3.sock", "-s3.port.iceberg=0", f"-s3.port={self.port}",
                 *(f"-{name}={port}" for name, port in self.ports.items())],
                {"WEED_MASTER_VOLUME_GROWTH_COPY_1": "1"})

    def close(self):
        super().close()
        for name, port in self.ports.items():  # No option moves these sockets.
            Path(f"/tmp/seaweedfs-{name.partition('.')[0]}-grpc-{port}.sock").unlink(missing_ok=True)


class Request:
    """A request in a relay. The hook runs before it is forwarded. It may block, call answer() or fail(), or set these:

    body         The server gets these bytes, which must have the same length.
    after        This function runs when the server has answered with `status`, before the client learns of it.
    drop_answer  The connection closes in place of the answer.
    cut_after    The connection closes after this many bytes of the answer's body.

    The log keeps only the bodies that are smaller than 64 KiB.
    """

    def __init__(self, head, connection):
        self.method, self.target, _ = head[0].decode().split(" ")
        self.headers = headers_of(head)
        path, _, query = self.target.partition("?")
        self.path = urllib.parse.unquote(path)
        self.bucket, _, self.key = self.path[1:].partition("/")
        self.query = dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
        self.connection = connection
        self.body = b""
        self.number = self.status = self.after = self.cut_after = self.own_answer = None
        self.drop_answer = False
        self.answer_bytes = 0

    @property
    def operation(self):
        """Returns list, head, get, put, delete, begin, part, parts, complete or abort. The check in pipe() lists parts as "trial"."""
        if self.method == "GET" and list(self.query) == ["uploadId"]:
            return "trial"
        if "uploadId" in self.query:
            return {"PUT": "part", "GET": "parts", "POST": "complete", "DELETE": "abort"}[self.method]
        return "begin" if "uploads" in self.query else "list" if "list-type" in self.query else self.method.lower()

    def has_wrong_signature(self):
        """Decodes the request as a server does, and lets botocore sign it again. An anonymous request has no signature."""
        authorization = self.headers.get("authorization", "")
        if not authorization.startswith("AWS4"):
            return False
        key, date, region, service, names, signature = re.fullmatch(
            r"AWS4-HMAC-SHA256 Credential=(.+)/(\d{8})/(.+)/(.+)/aws4_request, SignedHeaders=(.+), Signature=(.+)", authorization).groups()
        headers = {name: value for name, value in self.headers.items() if name in names.split(";") or name.startswith("x-amz-")}
        origin = "http://" + self.headers["host"]
        path = self.path.removeprefix(origin)  # A proxy gets the whole URL.
        request = botocore.awsrequest.AWSRequest(self.method, origin + urllib.parse.quote(path), headers, params=self.query)
        request.context["timestamp"] = headers["x-amz-date"]
        kind = botocore.auth.S3SigV4Auth if service == "s3" else botocore.auth.SigV4Auth
        signer = kind(botocore.credentials.Credentials(key, SECRET), service, region)
        expected = signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
        covers_body = "content-md5" in headers or headers["x-amz-content-sha256"] == hashlib.sha256(self.body).hexdigest()
        return signature != expected or not covers_body or not headers["x-amz-date"].startswith(date)

    def answer(self, status, body=b"", headers=None):
        """Answers in place of the server. The value None removes a header."""
        body = body.encode() if isinstance(body, str) else body
        lines = "".join(f"{name}: {value}\r\n" for name, value in {"Content-Length": len(body), **(headers or {})}.items()
                        if value is not None)
        self.status = status
        self.own_answer = f"HTTP/1.1 {status} Relay\r\n{lines}\r\n".encode(), b"" if self.method == "HEAD" else body

    def fail(self, status, code, message="", headers=None):
        """Answers with an error of S3."""
        self.answer(status, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>",
                    {"x-amz-request-id": "1", **(headers or {})})

    def __repr__(self):
        return f"<{self.method} {self.target}: {self.status}>"


def read_head(reader):
    lines = []
    while not lines or lines[-1] != b"\r\n":
        lines.append(reader.readline())
        if not lines[-1]:
            raise ConnectionResetError
    return lines


def headers_of(head):
    pairs = (line.decode("latin-1").partition(":") for line in head[1:-1])
    return {name.lower(): value.strip() for name, _, value in pairs}


class Relay(Endpoint):
    """Forwards HTTP to a server at once, with a thread for each connection. Without a server, the relay is a mock:
    it verifies each signature, and then the hook must answer.

    `delay` is in seconds, and `hook` gets each Request. Both may change at any time. `log` has all requests, and
    `bytes_up` and `bytes_down` count the bytes of their bodies and of the server's. If the server is down, the relay
    closes the client's connection.
    """

    def __init__(self, server=None, delay=0, hook=None):
        self.server, self.delay, self.hook = server, delay, hook
        self.region = server.region if server else REGION
        self.log = []
        self.bytes_up = self.bytes_down = 0
        self.lock = threading.Lock()
        self.listener = socket.create_server(("127.0.0.1", 0), backlog=512)
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        with contextlib.suppress(OSError):
            self.listener.shutdown(socket.SHUT_RDWR)

    def _accept(self):
        with self.listener, contextlib.suppress(OSError):
            for number in itertools.count():
                threading.Thread(target=self._serve, args=(self.listener.accept()[0], number), daemon=True).start()

    def _serve(self, client, connection):
        upstream = None
        buffer = memoryview(bytearray(1 << 18))
        with client, client.makefile("rb") as reader, contextlib.ExitStack() as stack, contextlib.suppress(ConnectionError, http.client.HTTPException):
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                head = read_head(reader)
                request = Request(head, connection)
                self._receive(request, client, reader)
                time.sleep(self.delay)
                if not self.server and request.has_wrong_signature():
                    request.fail(403, "SignatureDoesNotMatch")
                elif hook := self.hook:
                    hook(request)
                response = None
                if not request.own_answer:
                    if not upstream:
                        upstream = stack.enter_context(socket.create_connection(("127.0.0.1", self.server.port)))
                        upstream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    response = self._forward(request, head, upstream)
                if len(request.body) >= 1 << 16:
                    request.body = None
                if request.after:
                    request.after()
                if request.drop_answer:
                    return
                if request.own_answer:
                    client.sendall(request.own_answer[0] + request.own_answer[1][:request.cut_after])
                else:
                    self._pass_answer(request, response, client, buffer)
                if request.cut_after is not None or (response and (response.will_close or response.length)):
                    return

    def _receive(self, request, client, reader):
        if "expect" in request.headers:
            client.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
        size = int(request.headers.get("content-length", 0))
        request.body = reader.read(size)
        if len(request.body) < size:
            raise ConnectionResetError
        with self.lock:
            request.number = len(self.log)
            self.log.append(request)
            self.bytes_up += size

    def _forward(self, request, head, upstream):
        upstream.sendall(b"".join(head))
        with contextlib.suppress(ConnectionError):  # The server may refuse a request before its end.
            upstream.sendall(request.body)
        response = http.client.HTTPResponse(upstream, method=request.method)
        response.begin()
        request.status = response.status
        if response.length is None:
            headers = {name: value for name, value in response.getheaders() if name.lower() != "transfer-encoding"}
            request.answer(response.status, response.read(), headers)
            self._count(request, len(request.own_answer[1]))
        return response

    def _pass_answer(self, request, response, client, buffer):
        lines = "".join(f"{name}: {value}\r\n" for name, value in response.getheaders())
        client.sendall(f"HTTP/1.1 {response.status} {response.reason}\r\n{lines}\r\n".encode("latin-1"))
        rest = response.length if request.cut_after is None else request.cut_after
        with response:
            while size := response.readinto(buffer[:rest]):
                rest -= size
                self._count(request, size)
                client.sendall(buffer[:size])

    def _count(self, request, size):
        request.answer_bytes += size
        with self.lock:
            self.bytes_down += size
