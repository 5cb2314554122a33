# SPDX-License-Identifier: Apache-2.0
"""Starts the program $GREGOR with a registry, a gateway and a console, and tells the CPU time of some work."""

import contextlib
import ctypes
import http.client
import json
import os
import resource
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator

GREGOR = os.environ["GREGOR"]


class Service:
    """One HTTP connection, which keeps the last cookie."""

    def __init__(self, port: int):
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=300)
        self.headers = {"Content-Type": "application/json"}

    def text(self, method: str, path: str, body: object = None, headers: dict[str, str] | None = None) -> bytes:
        encoded = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        self.connection.request(method, path, encoded, self.headers | (headers or {}))
        response = self.connection.getresponse()
        text = response.read()
        if response.status >= 300:
            raise RuntimeError(f"{method} {path} has the status {response.status}: {text[:500]!r}")
        if cookie := response.getheader("Set-Cookie"):
            self.headers["Cookie"] = cookie.split(";")[0]
        return text

    def call(self, method: str, path: str, body: object = None, headers: dict[str, str] | None = None):
        return json.loads(self.text(method, path, body, headers) or "null")


class Server:
    def __init__(self, pid: int, ports: list[int]):
        self.ports = dict(zip(("broker", "registry", "gateway", "console"), ports))
        self.clock = ctypes.c_int()
        ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(self.clock))

    def connect(self, name: str) -> Service:
        return Service(self.ports[name])

    def seconds(self, work: Callable[[], object]) -> float:
        """Returns the CPU time that the server takes during the work."""
        before = time.clock_gettime(self.clock.value)
        work()
        return time.clock_gettime(self.clock.value) - before

    def command(self, *arguments: str, text: bytes = b"") -> tuple[float, bytes]:
        """Returns the CPU time and the output of a command."""
        addresses = {
            "KAFKA_PROFILE_DIR": "",
            "KAFKA_BROKERS": f"127.0.0.1:{self.ports['broker']}",
            "SCHEMA_REGISTRY_URL": f"http://127.0.0.1:{self.ports['registry']}",
        }
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        done = subprocess.run([GREGOR, *arguments], input=text, capture_output=True, env=os.environ | addresses, timeout=300)
        if done.returncode != 0:
            raise RuntimeError(f"gregor {' '.join(arguments)}: {done.stderr[-500:]!r}")
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before, done.stdout


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


@contextlib.contextmanager
def running() -> Iterator[Server]:
    broker, registry, gateway, console = ports = free_ports(4)
    settings = [
        f"registry.listeners=http://127.0.0.1:{registry}",
        f"gateway.listeners=http://127.0.0.1:{gateway}",
        f"gregor.http.listener=127.0.0.1:{console}",
        "gregor.console.search.bytes.per.second=0",
        "gregor.durable=false",
    ]
    with tempfile.TemporaryDirectory() as folder, open(f"{folder}/log", "w+") as log:
        arguments = ["server", "--with", "registry,gateway", "--port", str(broker), "--data-dir", f"{folder}/data"]
        process = subprocess.Popen([GREGOR, *arguments, *(f"--override={s}" for s in settings)], stdout=log, stderr=log)
        try:
            server = Server(process.pid, ports)
            deadline = time.monotonic() + 60
            while not answers(server):
                if process.poll() is not None or time.monotonic() > deadline:
                    log.seek(0)
                    raise RuntimeError(f"the server has not started: {log.read()[-2000:]}")
                time.sleep(0.1)
            yield server
        finally:
            process.kill()
            process.wait()


def answers(server: Server) -> bool:
    try:
        server.connect("registry").call("GET", "/subjects")
        server.connect("gateway").call("GET", "/topics")
    except (OSError, RuntimeError):
        return False
    return True
