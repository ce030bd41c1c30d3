"""Makes the images of deploy/Dockerfile from programs of this machine. `images.py FOLDER` serves them as a registry on loopback."""
import functools
import hashlib
import http.server
import io
import json
import platform
import re
import shlex
import subprocess
import sys
import tarfile
from collections.abc import Iterable, Iterator
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
PORT = 27500  # also in kubernetes-node.sh
REGISTRY = f"127.0.0.1:{PORT}"
TYPE = "application/vnd.oci.image."


def instructions_of(stage: str) -> Iterator[tuple[str, str]]:
    """Begins with those of the stages on which it is built."""
    text = (SOURCE / "deploy/Dockerfile").read_text().replace("\\\n", " ")
    base, body = re.search(rf"^FROM (\S+) AS {stage}\n(.*?)(?=^FROM |\Z)", text, re.M | re.S).groups()
    if not base.startswith("$"):
        yield from instructions_of(base)
    yield from re.findall(r"^([A-Z]+) (.*)", body, re.M)


def variables_of(stage: str) -> dict[str, str]:
    return dict(word.split("=", 1) for verb, rest in instructions_of(stage) if verb == "ENV" for word in shlex.split(rest))


class Images:
    def __init__(self, folder: Path, programs: Iterable[Path]) -> None:
        """All images share a layer with a shell, and with the libraries of these programs."""
        self.folder = folder
        # Penstock loads these libraries with dlopen(), so ldd does not show them.
        loaded = [path for name in ("simdjson", "capstone") for path in Path("/usr/lib").glob(f"*/lib{name}.so.*")]
        paths = ["/bin/sh", "/bin/bash", "/bin/sleep", *map(str, loaded)]
        paths += re.findall(r"(/\S+) \(0x", subprocess.check_output(["ldd", *paths, *programs], text=True))
        files = {path: Path(path).read_bytes() for path in sorted(set(paths))}
        self.base = self.layer(files | {"/etc/passwd": b"penstock:x:10001:10001::/nonexistent:/bin/sh\n"})
        self.publish("pause:latest", [], {"User": "10001", "Entrypoint": ["/bin/sleep", "infinity"]})

    def build(self, name: str, stage: str, programs: dict[str, bytes]) -> None:
        """`programs` replace those that the Dockerfile compiles."""
        layers = []
        for verb, rest in instructions_of(stage):
            *sources, target = rest.split()
            if verb != "COPY" or not target.startswith("/usr/local/bin/"):
                continue
            for source in (Path(word) for word in sources if not word.startswith("--")):
                content = programs[source.name] if source.is_absolute() else (SOURCE / source).read_bytes()
                layers.append(self.layer({target + source.name if target.endswith("/") else target: content}))
        last = dict(instructions_of(stage))
        variables = {"PATH": "/usr/local/bin:/bin"} | variables_of(stage)
        self.publish(name, layers, {"User": last["USER"], "WorkingDir": last["WORKDIR"], "Entrypoint": json.loads(last["ENTRYPOINT"]),
                                    "Env": [f"{key}={value}" for key, value in variables.items()]})

    def store(self, kind: str, data: bytes) -> dict:
        digest = "sha256:" + hashlib.sha256(data).hexdigest()
        if not (self.folder / digest).exists():
            (self.folder / digest).write_bytes(data)
        return {"mediaType": TYPE + kind, "digest": digest, "size": len(data)}

    def layer(self, files: dict[str, bytes]) -> dict:
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w") as tar:
            for path, content in files.items():
                entry = tarfile.TarInfo(path.lstrip("/"))
                entry.size, entry.mode = len(content), 0o755
                tar.addfile(entry, io.BytesIO(content))
        return self.store("layer.v1.tar", archive.getvalue())

    def publish(self, name: str, layers: list[dict], settings: dict) -> None:
        layers = [self.base, *layers]
        config = {"architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()], "os": "linux", "config": settings,
                  "rootfs": {"type": "layers", "diff_ids": [layer["digest"] for layer in layers]}}
        manifest = json.dumps({"schemaVersion": 2, "mediaType": TYPE + "manifest.v1+json", "layers": layers,
                               "config": self.store("config.v1+json", json.dumps(config).encode())}).encode()
        self.store("manifest.v1+json", manifest)
        (self.folder / name).write_bytes(manifest)


class Registry(http.server.SimpleHTTPRequestHandler):
    def translate_path(self, path: str) -> str:
        *_, name, _, reference = path.split("?")[0].split("/")
        return super().translate_path(reference if ":" in reference else f"{name}:{reference}")

    def guess_type(self, path: str) -> str:
        return TYPE + "manifest.v1+json"


if __name__ == "__main__":
    http.server.ThreadingHTTPServer(("127.0.0.1", PORT), functools.partial(Registry, directory=sys.argv[1])).serve_forever()
