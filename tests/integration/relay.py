"""A TCP relay on loopback that can be slow, cut its connections, stall, or answer like a proxy without a route."""

import contextlib
import socket
import threading
import time


def in_thread(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


class Relay:
    """`up` and `down` are the bytes per second to the target and from it, for each connection. 0 means unlimited."""

    def __init__(self, target, up=0, down=0):
        host, port = target.rsplit(":", 1)
        self.target, self.up, self.down = (host, int(port)), up, down
        self.http_status = 0  # if set, each request gets this answer
        self.answered = 0
        self.passed = {"up": 0, "down": 0}  # bytes
        self.passes_ends = True  # otherwise the target does not learn that a connection has ended
        self.flows = threading.Event()  # clear it, and no byte passes
        self.flows.set()
        self.sockets = set()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        in_thread(self.accept)

    def cut(self):
        for each in list(self.sockets):
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def cut_every(self, seconds):
        def again_and_again():
            while True:
                time.sleep(seconds)
                self.cut()
        in_thread(again_and_again)

    def accept(self):
        while True:
            in_thread(self.serve, self.listener.accept()[0])

    def serve(self, near):
        with near, contextlib.suppress(OSError):
            if self.http_status:
                self.answer(near)
                return
            with socket.create_connection(self.target) as far:
                for each in near, far:
                    each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                ends = [near, far] if self.passes_ends else [near]
                self.sockets.update(ends)
                in_thread(self.copy, far, near, "down", ends)
                self.copy(near, far, "up", ends)
                self.sockets -= {near, far}
                if far not in ends:
                    time.sleep(60)

    def copy(self, source, target, direction, ends):
        def rate():
            return getattr(self, direction)

        free_at = 0
        with contextlib.suppress(OSError):
            while data := source.recv(max(rate() // 50, 1024) if rate() else 1 << 18):
                self.flows.wait()
                if rate():
                    free_at = max(free_at, time.monotonic() - 0.02) + len(data) / rate()
                    time.sleep(max(free_at - time.monotonic(), 0))
                self.passed[direction] += len(data)
                self.forward(target, data)
        for each in ends:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def forward(self, target, data):
        target.sendall(data)

    def answer(self, peer):
        """Speaks just enough HTTP/2: it confirms settings, and answers each HEADERS frame with a literal :status."""
        headers, settings, acknowledges, ends_everything = 1, 4, 1, 5

        def send(kind, flags, stream=bytes(4), payload=b""):
            peer.sendall(len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream + payload)

        with peer.makefile("rb") as frames:
            frames.read(len(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"))
            send(settings, 0)
            while len(head := frames.read(9)) == 9:
                frames.read(int.from_bytes(head[:3], "big"))
                if head[3] == settings and not head[4] & acknowledges:
                    send(settings, acknowledges)
                if head[3] == headers:
                    send(headers, ends_everything, head[5:], b"\x08\x03" + str(self.http_status or 503).encode())
                    self.answered += 1
