"""Edits of a 200 MB file, with the bytes counted on the TCP connection."""

import filecmp
import random
import select
import socket
import socketserver
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import urlsplit

from scaidrive import Client, Folder

MB = 1_000_000


class Relay(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, url: str) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.node = urlsplit(url)
        self.sent = self.received = 0

    def finish_request(self, request: socket.socket, client_address: object) -> None:
        with socket.create_connection((self.node.hostname, self.node.port)) as node:
            for end in (request, node):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := (source := select.select([request, node], [], [])[0][0]).recv(MB):
                if source is node:
                    self.received += len(data)
                    request.sendall(data)
                else:
                    self.sent += len(data)
                    node.sendall(data)

    @contextmanager
    def measure(self, label: str) -> Iterator[None]:
        self.sent = self.received = 0
        started, cpu_started = time.monotonic(), time.thread_time()
        yield
        seconds, cpu = time.monotonic() - started, time.thread_time() - cpu_started
        print(
            f"\n{label}: sent {self.sent:,} bytes, received {self.received:,}, "
            f"in {seconds:.1f} s ({cpu:.1f} s of the client's CPU time)",
            end="",
        )


def test_a_2_mb_edit_sends_under_2_5_mb(
    url: str, token: str, folder: Folder, tmp_path: Path
) -> None:
    rng, path, copy = random.Random(200), tmp_path / "disk.img", tmp_path / "copy.img"
    content = bytearray(rng.randbytes(200 * MB))
    path.write_bytes(content)
    with Relay(url) as relay, Client(f"http://127.0.0.1:{relay.server_address[1]}", token) as user:
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        client = user.narrow(folder)
        with relay.measure("first upload"):
            file = client.upload(path, "disk.img")
        with relay.measure("first download"):
            client.download(file, copy)
        edits = [("overwrite", 77 * MB + 1, 2 * MB), ("insertion", 133 * MB + 7, 0)]
        for label, start, removed in edits:
            content[start : start + removed] = rng.randbytes(2 * MB)
            path.write_bytes(content)
            with relay.measure(f"upload of a 2 MB {label}"):
                file = client.update(file, path)
            assert 2 * MB < relay.sent < 2.5 * MB
            with relay.measure(f"download of a 2 MB {label}"):
                client.download(file, copy)
            assert relay.received < 5 * MB and filecmp.cmp(path, copy, shallow=False)
        relay.shutdown()
