# SPDX-License-Identifier: Apache-2.0
"""Starts the program $GREGOR with a registry, a gateway and a console, and tells the CPU time of some work."""

import contextlib
import http.client
import json
import os
import resource
import subprocess
from collections.abc import Callable, Iterator

import localgregor


class NotFound(RuntimeError):
    """A response has the status 404."""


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
            failure = NotFound if response.status == http.HTTPStatus.NOT_FOUND else RuntimeError
            raise failure(f"{method} {path} has the status {response.status}: {text[:500]!r}")
        if cookie := response.getheader("Set-Cookie"):
            self.headers["Cookie"] = cookie.split(";")[0]
        return text

    def call(self, method: str, path: str, body: object = None, headers: dict[str, str] | None = None):
        return json.loads(self.text(method, path, body, headers) or "null")


class Server:
    def __init__(self, node: localgregor.Node):
        self.pid, self.ports = node.pid, node.ports

    def connect(self, name: str) -> Service:
        return Service(self.ports[name])

    def seconds(self, work: Callable[[], object]) -> float:
        """Returns the CPU time that the server takes during the work."""
        before = localgregor.cpu_seconds(self.pid)
        work()
        return localgregor.cpu_seconds(self.pid) - before

    def command(self, *arguments: str, text: bytes = b"") -> tuple[float, bytes]:
        """Returns the CPU time and the output of a command."""
        addresses = {
            "KAFKA_PROFILE_DIR": "",
            "KAFKA_BROKERS": f"127.0.0.1:{self.ports['broker']}",
            "SCHEMA_REGISTRY_URL": f"http://127.0.0.1:{self.ports['registry']}",
        }
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        done = subprocess.run([localgregor.GREGOR, *arguments], input=text, capture_output=True, env=os.environ | addresses, timeout=300)
        if done.returncode != 0:
            raise RuntimeError(f"gregor {' '.join(arguments)}: {done.stderr[-500:]!r}")
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before, done.stdout


@contextlib.contextmanager
def running() -> Iterator[Server]:
    settings = "gregor.console.search.bytes.per.second=0", "gregor.durable=false"
    with localgregor.running(*settings, services=("registry", "gateway", "console")) as node:
        yield Server(node)
