# SPDX-License-Identifier: Apache-2.0
"""Starts the program $GREGOR for the benchmarks in Python, as the package internal/testing/localgregor does for those in Go."""

import contextlib
import ctypes
import http.client
import os
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

GREGOR = os.environ["GREGOR"]

# A service is ready when it answers its route.
ROUTES = {"registry": "/subjects", "gateway": "/topics", "connect": "/connectors"}


def cpu_seconds(pid: int) -> float:
    """Returns the CPU time that a running process has used."""
    clock = ctypes.c_int()
    if error := ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise OSError(error, os.strerror(error))
    return time.clock_gettime(clock.value)


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


@dataclass
class Node:
    pid: int
    ports: dict[str, int]  # It has the ports of "broker" and of the services.

    @property
    def address(self) -> str:
        return f"127.0.0.1:{self.ports['broker']}"

    def is_ready(self) -> bool:
        if subprocess.run([GREGOR, "topic", "list", "-b", self.address], capture_output=True).returncode != 0:
            return False
        return all(answers(port, ROUTES[name]) for name, port in self.ports.items() if name in ROUTES)


def answers(port: int, route: str) -> bool:
    with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        connection.request("GET", route)
        return connection.getresponse().status == http.HTTPStatus.OK
    return False


@contextlib.contextmanager
def running(*settings: str, services: Sequence[str] = ()) -> Iterator[Node]:
    """Runs a node in a temporary folder. Settings have the form key=value. The services are those of ROUTES, and "console"."""
    names = ["broker", *services]
    ports = dict(zip(names, free_ports(len(names)), strict=True))
    added = [name for name in services if name in ROUTES]
    listeners = [f"listeners=PLAINTEXT://127.0.0.1:{ports['broker']}"]
    listeners += [f"{name}.listeners=http://127.0.0.1:{ports[name]}" for name in added]
    listeners += [f"gregor.http.listener=127.0.0.1:{ports['console']}" if "console" in ports else "gregor.http.listener=none"]

    with tempfile.TemporaryDirectory() as folder, open(f"{folder}/log", "w+") as log:
        command = [GREGOR, "server", *(f"--override={s}" for s in [f"log.dirs={folder}/data", *listeners, *settings])]
        if added:
            command.append("--with=" + ",".join(added))
        process = subprocess.Popen(command, cwd=folder, stdout=log, stderr=log)
        try:
            node, deadline = Node(process.pid, ports), time.monotonic() + 120
            while not node.is_ready():
                if process.poll() is not None or time.monotonic() > deadline:
                    log.seek(0)
                    raise RuntimeError(f"the node has not started: {log.read()[-2000:]}")
                time.sleep(0.1)
            yield node
        finally:
            process.kill()
            process.wait()
