# SPDX-License-Identifier: Apache-2.0
"""Runs ``gregor test-broker``, and exchanges lines of JSON with it."""

import contextlib
import itertools
import json
import os
import queue
import subprocess
import threading
import weakref
from collections import deque
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import IO, Any, Literal

BUNDLED_PROGRAM = Path(__file__).with_name("bin") / ("gregor.exe" if os.name == "nt" else "gregor")

# The program ends each command at its timeout. It counts as hung only after this many further seconds.
GRACE = 60.0
LOG_LINES = 100
_WRITE_ERRORS = contextlib.suppress(OSError, ValueError)

# The values have the types that the protocol gives to each field.
Fields = Mapping[str, Any]
Kind = Literal["invalid", "timeout", "failed", "crashed", "unused_fault"]


class GregorError(Exception):
    """A command was wrong (``invalid``), ran out of time (``timeout``), was refused (``failed``), or the broker has ``crashed``."""

    def __init__(self, message: str, kind: Kind = "failed") -> None:
        super().__init__(message)
        self.kind = kind


class UnusedFaultError(GregorError, AssertionError):
    """A fault has hit no request, so the test has not tested it. The kind is ``unused_fault``."""


class Process:
    """Any thread may call ``call`` and ``stop``. Once the program has ended, every call raises an error."""

    def __init__(self, default_timeout: float) -> None:
        program = os.environ.get("GREGOR") or BUNDLED_PROGRAM
        pipe = subprocess.PIPE
        try:
            # In a session of its own, the program does not get the Ctrl-C that interrupts a test, and so can still serve the teardown.
            self._child = subprocess.Popen([program, "test-broker"], stdin=pipe, stdout=pipe, stderr=pipe, start_new_session=True)
        except OSError as error:
            raise GregorError(f"cannot run {program}: {error.strerror}; the variable GREGOR names the program, if it is set") from error
        assert self._child.stdin
        self._input = self._child.stdin
        self._default_timeout = default_timeout
        self._owner = os.getpid()
        self._ids = itertools.count(1)
        self._log: deque[bytes] = deque(maxlen=LOG_LINES)
        self._writing = threading.Lock()
        self.closed = False
        # When the program ends, _ended is set first, and then each waiting call gets None. So a call is among those, or sees _ended.
        self._waiting: dict[int, queue.SimpleQueue[Fields | None]] = {}
        self._ended = False

        self.pid = self._child.pid
        _running.add(self)
        self._reader = threading.Thread(target=self._read, args=[self._child.stdout, self._child.stderr], name="gregor", daemon=True)
        self._reader.start()

    def call(self, command: str, timeout: float | None = None, **fields: object) -> Fields:
        """Returns the result of a command. The field ``packed`` of either has the bytes that follow its line."""
        __tracebackhide__ = True
        if os.getpid() != self._owner:
            raise GregorError("only the process that has started a broker can send it commands, and this is a fork of it", "invalid")
        try:
            return self._exchange(command, timeout, fields)
        except GregorError as error:
            if self.closed:
                raise GregorError(f"{command}: the broker has been closed", "invalid") from None
            raise error.with_traceback(None) from None

    def stop(self) -> None:
        """Ends the program, and raises an error if the command stop does. Further calls, and those of a fork, do nothing."""
        __tracebackhide__ = True
        if os.getpid() == self._owner and not self.closed:
            self.closed = True
            try:
                self._exchange("stop", None, {})
            finally:
                self.kill()

    def kill(self) -> None:
        """The program has no files, so nothing is gained by waiting for its own exit."""
        self._child.kill()
        with contextlib.suppress(OSError):
            self._input.close()  # This ends the program if the child was only a wrapper of it.
        self._reader.join(GRACE)

    def _exchange(self, command: str, timeout: float | None, fields: Fields) -> Fields:
        __tracebackhide__ = True
        number = next(self._ids)
        request: dict[str, Any] = {"id": number, "command": command, **fields}
        if timeout is not None:
            request["timeout_ms"] = milliseconds(timeout)
        packed = request.pop("packed", b"")
        if "packed" in fields:
            request["packed_bytes"] = len(packed)
        line = json.dumps(request) + "\n"
        mailbox: queue.SimpleQueue[Fields | None] = queue.SimpleQueue()
        self._waiting[number] = mailbox
        if self._ended:
            mailbox.put(None)

        # If the write fails, the program has ended, and the reader says so through the mailbox.
        with self._writing, _WRITE_ERRORS:
            self._input.write(line.encode() + packed)
            self._input.flush()

        try:
            response = mailbox.get(timeout=max(timeout or 0, self._default_timeout) + GRACE)
        except queue.Empty:
            self._log.append(f"There was no response to {command}, so the program is killed.".encode())
            self.kill()
            response = None
        if response is None:
            log = b"".join(self._log.copy()).decode(errors="replace")
            raise GregorError(f"gregor test-broker has ended with status {self._child.returncode}. The end of its log:\n{log}", "crashed")
        if response.get("error"):
            kind = response["error"]["kind"]
            raise (UnusedFaultError if kind == "unused_fault" else GregorError)(response["error"]["message"], kind)
        result: Fields = response["result"]
        return result

    def _read(self, responses: IO[bytes], log: Iterable[bytes]) -> None:
        log_reader = threading.Thread(target=self._log.extend, args=[log], name="gregor-log", daemon=True)
        log_reader.start()
        with contextlib.suppress(OSError), self._child:  # At the end of the block, the pipes are closed and the process is reaped.
            for line in responses:
                try:
                    response = json.loads(line.decode())
                    if "packed_bytes" in response:
                        response["result"]["packed"] = responses.read(response["packed_bytes"])
                        if len(response["result"]["packed"]) < response["packed_bytes"]:
                            break  # The program has ended.
                    self._waiting.pop(response["id"]).put(response)
                except ValueError, KeyError, TypeError:
                    self._log.append(b"The program is killed after unexpected output: " + line[:1000])
                    self._child.kill()
            log_reader.join()

        self._child.wait()
        self._ended = True
        for mailbox in self._waiting.copy().values():
            mailbox.put(None)

    def release_in_fork(self) -> None:
        """Gives up a fork's copy of the program's input, so that the program ends with a killed test run even if the fork lives on."""
        if not self._input.closed:
            with open(os.devnull, "wb") as nothing:
                os.dup2(nothing.fileno(), self._input.fileno(), inheritable=False)


def milliseconds(seconds: float) -> int:
    return round(seconds * 1000)


_running: weakref.WeakSet[Process] = weakref.WeakSet()


def _release_all() -> None:
    for process in _running:
        process.release_in_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_release_all)
