# SPDX-License-Identifier: Apache-2.0
"""The commands of the test broker, as methods."""

import asyncio
import dataclasses
from collections.abc import Callable, Coroutine, Iterable, Mapping
from types import TracebackType
from typing import Concatenate, ParamSpec, TypeVar

from ._process import Fields, GregorError, Process, milliseconds
from ._values import Data, Headers, NewRecord, Position, Record, User, decode_records, encode_record

Settings = Mapping[str, str | int | float | bool]


class Gregor:
    """A broker or a cluster in memory. It runs from the constructor until ``close``, or to the end of a ``with`` block.

    Any thread may call the methods. They block, so a coroutine awaits those of ``aio`` instead. All durations are in seconds.
    """

    def __init__(
        self,
        *,
        nodes: int = 1,
        settings: Settings | None = None,
        port: int | None = None,
        registry: bool = False,
        secure: bool = False,
        seed: int | None = None,
        disk_bytes: int | None = None,
        timeout: float = 30,
    ) -> None:
        self._process = Process(timeout)
        options = {"nodes": nodes, "settings": dict(settings or {}), "port": port, "registry": registry, "secure": secure, "seed": seed}
        try:
            started = self._process.call("start", None, **options, disk_bytes=disk_bytes, default_timeout_ms=milliseconds(timeout))
        except BaseException:
            self._process.kill()
            raise

        self.bootstrap_servers: str = started["bootstrap_servers"]
        self.nodes: dict[int, str] = {node["id"]: node["address"] for node in started["nodes"]}
        self.registry_url: str | None = started["registry_url"]
        self.seed: int = started["seed"]
        self.pid: int = self._process.pid

    def __repr__(self) -> str:
        return f"<Gregor at {self.bootstrap_servers}>"

    def __enter__(self) -> "Gregor":
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        if isinstance(error, Exception):
            getattr(error, "add_note", print)(self.report())  # Python 3.10 has no notes.
        self.close()

    def close(self) -> None:
        """Ends the broker, and raises an error if it had crashed."""
        self._process.stop()

    @property
    def aio(self) -> "AsyncGregor":
        """The same methods as coroutines, which let an application in the same event loop go on."""
        return AsyncGregor(self)

    def report(self) -> str:
        """Describes the topics, groups, faults and warnings. If the broker cannot do that, it returns the reason."""
        try:
            return str(self._process.call("report", timeout=10)["text"])
        except GregorError as error:
            return f"There is no report: {error}"

    def user(self, name: str = "admin") -> User:
        """Returns a login for a secured broker. ``admin`` may do everything, and other users need ACLs."""
        login = self._process.call("user", name=name)
        return User(**{field.name: login[field.name] for field in dataclasses.fields(User)})

    def create_topic(self, topic: str, partitions: int = 1, settings: Settings | None = None) -> None:
        """Creates a topic."""
        self._process.call("create_topic", topic=topic, partitions=partitions, settings=dict(settings or {}))

    def produce(
        self,
        topic: str,
        value: Data,
        *,
        key: Data = None,
        headers: Headers = (),
        timestamp_ms: int | None = None,
        partition: int | None = None,
    ) -> Position:
        """Writes one record, and creates the topic if it is missing."""
        return self.produce_all(topic, [NewRecord(value, key=key, headers=headers, timestamp_ms=timestamp_ms, partition=partition)])[0]

    def produce_all(self, topic: str, records: Iterable[NewRecord | Data]) -> list[Position]:
        """Writes records, or plain values, in their order."""
        if isinstance(records, str | bytes):
            raise TypeError("produce_all takes several records: use produce for one value")
        encoded = [encode_record(record if isinstance(record, NewRecord) else NewRecord(record)) for record in records]
        written = self._process.call("produce", topic=topic, records=encoded)["records"]
        return [Position(record["partition"], record["offset"]) for record in written]

    def records(self, topic: str) -> list[Record]:
        """Returns the committed records, ordered by partition and offset."""
        return decode_records(self._process.call("records", topic=topic))

    def wait_for_records(self, topic: str, count: int = 1, *, timeout: float | None = None) -> list[Record]:
        """Waits until the topic has at least ``count`` committed records, and returns all of them."""
        return decode_records(self._wait("wait_for_records", timeout, topic=topic, count=count))

    def wait_for_group(self, group: str, members: int = 1, *, timeout: float | None = None) -> None:
        """Waits until the group has at least this many members, and they have their partitions."""
        self._wait("wait_for_group", timeout, group=group, members=members)

    def wait_until_consumed(self, group: str, topic: str, *, timeout: float | None = None) -> None:
        """Waits until the group has committed its offsets past all records of the topic."""
        self._wait("wait_until_consumed", timeout, group=group, topic=topic)

    def fail(self, request: str, error: str, *, times: int = 1, node: int | None = None) -> None:
        """Responds to the application's next requests of a type, such as ``Produce``, with an error. ``times=-1`` hits all."""
        self._process.call("fail", request=request, error=error, times=times, node=node)

    def lose_request(self, request: str, *, times: int = 1, node: int | None = None) -> None:
        """Closes the connection instead of serving the request."""
        self._process.call("lose_request", request=request, times=times, node=node)

    def lose_response(self, request: str, *, times: int = 1, node: int | None = None) -> None:
        """Serves the request, and closes the connection instead of responding."""
        self._process.call("lose_response", request=request, times=times, node=node)

    def delay(self, request: str, seconds: float, *, times: int = -1, node: int | None = None) -> None:
        """Waits before serving the request, by default every time."""
        self._process.call("delay", request=request, delay_ms=milliseconds(seconds), times=times, node=node)

    def wait_for_faults(self, *, timeout: float | None = None) -> None:
        """Waits until every fault of requests has hit, which proves that the application has met it."""
        self._wait("wait_for_faults", timeout)

    def clear_faults(self) -> None:
        """Ends all faults of requests."""
        self._process.call("clear_faults")

    def kill(self, node: int | None = None) -> None:
        """Ends a node, or all, like ``kill -9``."""
        self._process.call("kill", node=node)

    def cut_power(self, node: int | None = None) -> None:
        """Ends a node, or all, and loses a part of the unsynced writes."""
        self._process.call("cut_power", node=node)

    def restart(self, node: int | None = None) -> None:
        """Starts a node again. By default it starts those that are down, or restarts all if none is down."""
        self._process.call("restart", node=node)

    def fill_disk(self, node: int | None = None) -> None:
        """Fills the disk of a node, or of all."""
        self._process.call("fill_disk", node=node)

    def free_disk(self, node: int | None = None) -> None:
        """Ends ``fill_disk``."""
        self._process.call("free_disk", node=node)

    def pause(self, node: int) -> None:
        """Holds back all traffic of a cluster's node."""
        self._process.call("pause", node=node)

    def resume(self, node: int | None = None) -> None:
        """Ends ``pause``."""
        self._process.call("resume", node=node)

    def leader(self, topic: str, partition: int = 0) -> int:
        """Waits until a running node leads the partition, and returns its id."""
        return int(self._process.call("leader", topic=topic, partition=partition)["node"])

    def move_leader(self, topic: str, partition: int = 0, *, node: int | None = None) -> int:
        """Makes another node the partition's leader, and returns its id."""
        return int(self._process.call("move_leader", topic=topic, partition=partition, node=node)["node"])

    def expel(self, group: str) -> int:
        """Removes all members from the group, so that they lose their partitions, and returns their number."""
        return int(self._process.call("expel", group=group)["members"])

    def _wait(self, command: str, timeout: float | None, **fields: object) -> Fields:
        __tracebackhide__ = True
        try:
            return self._process.call(command, timeout, **fields)
        except GregorError as error:
            if error.kind == "timeout" and asyncio._get_running_loop():
                advice = f"This wait has blocked the event loop. If the application runs in it, use: await gregor.aio.{command}(...)"
                raise GregorError(f"{error}\n{advice}", error.kind) from None
            raise


P = ParamSpec("P")
R = TypeVar("R")


def _in_thread(method: Callable[Concatenate[Gregor, P], R]) -> Callable[Concatenate["AsyncGregor", P], Coroutine[None, None, R]]:
    async def call(self: "AsyncGregor", /, *args: P.args, **kwargs: P.kwargs) -> R:
        return await asyncio.to_thread(method, self._broker, *args, **kwargs)

    call.__doc__ = method.__doc__
    return call


class AsyncGregor:
    """The commands of a ``Gregor`` as coroutines."""

    def __init__(self, broker: Gregor) -> None:
        self._broker = broker

    report = _in_thread(Gregor.report)
    user = _in_thread(Gregor.user)
    create_topic = _in_thread(Gregor.create_topic)
    produce = _in_thread(Gregor.produce)
    produce_all = _in_thread(Gregor.produce_all)
    records = _in_thread(Gregor.records)
    wait_for_records = _in_thread(Gregor.wait_for_records)
    wait_for_group = _in_thread(Gregor.wait_for_group)
    wait_until_consumed = _in_thread(Gregor.wait_until_consumed)
    fail = _in_thread(Gregor.fail)
    lose_request = _in_thread(Gregor.lose_request)
    lose_response = _in_thread(Gregor.lose_response)
    delay = _in_thread(Gregor.delay)
    wait_for_faults = _in_thread(Gregor.wait_for_faults)
    clear_faults = _in_thread(Gregor.clear_faults)
    kill = _in_thread(Gregor.kill)
    cut_power = _in_thread(Gregor.cut_power)
    restart = _in_thread(Gregor.restart)
    fill_disk = _in_thread(Gregor.fill_disk)
    free_disk = _in_thread(Gregor.free_disk)
    pause = _in_thread(Gregor.pause)
    resume = _in_thread(Gregor.resume)
    leader = _in_thread(Gregor.leader)
    move_leader = _in_thread(Gregor.move_leader)
    expel = _in_thread(Gregor.expel)
