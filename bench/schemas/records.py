# SPDX-License-Identifier: Apache-2.0
"""Compares the CPU time of converting Protobuf to and from JSON with that of Avro, and with Python's library.

Each shape of record is printed and encoded by the commands, the gateway and the console. A figure is the least of ROUNDS rounds, in
microseconds per record. That of a command has its whole process, and those of the gateway and the console have the whole server,
including the broker's share. Python's figure has only json_format.Parse and SerializeToString, and sends nothing.
SCALE multiplies the number of records.
"""

import base64
import itertools
import json
import os
import random
import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone

from google.protobuf import descriptor_pool, json_format, message_factory, timestamp_pb2

from server import NotFound, Server, running

ROUNDS, SCALE = int(os.environ.get("ROUNDS", "3")), float(os.environ.get("SCALE", "1"))
REQUEST_BYTES = 1 << 20
START = datetime(2026, 12, 26, tzinfo=timezone.utc)
generator = random.Random(1)


@dataclass
class Shape:
    name: str
    count: int
    avro: list[dict]
    protobuf: str
    value: Callable[[int], dict]


def word() -> str:
    return f"{generator.getrandbits(28):x}"


def flat(types: dict[str, str]) -> tuple[list[dict], str]:
    in_protobuf = {"long": "int64", "int": "int32", "boolean": "bool"}
    declarations = "".join(f"{in_protobuf.get(t, t)} {name} = {i + 1}; " for i, (name, t) in enumerate(types.items()))
    return [{"name": name, "type": t} for name, t in types.items()], declarations


def scalar(kind: str) -> object:
    number = generator.randint(1, 50_000)
    return {"long": number * 1_000_003, "int": number, "double": number / 100, "boolean": number % 2 == 0, "string": word()}[kind]


def shapes() -> list[Shape]:
    order = dict(id="long", customer="long", email="string", status="string", total="double", quantity="int", city="string",
                 created="long", gift="boolean", note="string")
    wide = {f"field{i}": kind for i, kind in zip(range(300), itertools.cycle(["string", "long", "double", "int", "boolean"]))}
    line = dict(sku="string", count="int", price="double")

    def values(types: dict[str, str]) -> dict:
        return {name: scalar(kind) for name, kind in types.items()}

    nested_avro = [
        {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
        {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}},
        {"name": "lines", "type": {"type": "array", "items": {"type": "record", "name": "Line", "fields": flat(line)[0]}}},
        {"name": "labels", "type": {"type": "map", "values": "string"}},
        {"name": "samples", "type": {"type": "array", "items": "int"}},
    ]
    nested_protobuf = (
        "google.protobuf.Timestamp at = 1; State state = 2; repeated Line lines = 3; map<string, string> labels = 4; "
        f"repeated int32 samples = 5; enum State {{ NEW = 0; PAID = 1; }} message Line {{ {flat(line)[1]} }}"
    )

    def nested(i: int) -> dict:
        return {
            "at": START + timedelta(milliseconds=i), "state": "PAID", "lines": [values(line) for _ in range(8)],
            "labels": {word(): word() for _ in range(4)}, "samples": [scalar("int") for _ in range(20)],
        }

    return [
        Shape("10 fields", 50_000, *flat(order), lambda _: values(order) | {"note": " ".join(word() for _ in range(6))}),
        Shape("nested", 15_000, nested_avro, nested_protobuf, nested),
        Shape("300 fields", 2_000, *flat(wide), lambda _: values(wide)),
    ]


def as_text(moment: datetime) -> str:
    return moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def as_milliseconds(moment: datetime) -> int:
    return round(moment.timestamp() * 1000)


def expect(what: str, got: int, want: int) -> None:
    if got != want:
        raise RuntimeError(f"{what}: {got} records instead of {want}")


class Topics:
    """The same records in one format: a topic that is filled once for reading, and one for writing."""

    def __init__(self, server: Server, kind: str, text: str, name: str, lines: list[bytes]):
        self.server, self.kind, self.lines = server, kind, lines
        self.read, self.written = f"{kind}-{name}", f"{kind}-{name}-written"
        for topic in (self.read, self.written):
            self.id = server.connect("registry").call("POST", f"/subjects/{topic}-value/versions", {"schemaType": kind, "schema": text})["id"]
            server.command("topic", "create", topic)
        server.command("produce", self.read, "--encode", text=b"\n".join(lines))
        step = max(REQUEST_BYTES // len(lines[0]), 1)
        self.requests = [lines[i : i + step] for i in range(0, len(lines), step)]
        self.media_type = f"application/vnd.kafka.{kind.lower()}.v2+json"
        self.await_console()

    def await_console(self) -> None:
        """The console knows a new topic only after its next look at the cluster. The topic for writing is the newer one."""
        console, deadline = self.server.connect("console"), time.monotonic() + 60
        while True:
            try:
                console.text("POST", "/console/api/records/search", {"topic": self.written})
                return
            except NotFound:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.1)

    def consume(self) -> float:
        seconds, output = self.server.command("consume", self.read, "--decode")
        expect("consume", sum(line.startswith(b"{") for line in output.splitlines()), len(self.lines))
        return seconds

    def produce(self) -> float:
        return self.server.command("produce", self.written, "--encode", text=b"\n".join(self.lines))[0]

    def gateway_read(self) -> float:
        gateway, control = self.server.connect("gateway"), {"Content-Type": "application/vnd.kafka.v2+json"}
        settings = {"name": "bench", "format": self.kind.lower(), "auto.offset.reset": "earliest", "auto.commit.enable": "false"}
        gateway.call("POST", "/consumers/bench", settings, control)
        instance = "/consumers/bench/instances/bench"
        gateway.call("POST", instance + "/assignments", {"partitions": [{"topic": self.read, "partition": 0}]}, control)

        def read() -> None:
            count, deadline = 0, time.monotonic() + 300
            while count < len(self.lines) and time.monotonic() < deadline:
                count += gateway.text("GET", instance + "/records", None, {"Accept": self.media_type}).count(b'"offset":')
            expect("the gateway", count, len(self.lines))

        seconds = self.server.seconds(read)
        gateway.call("DELETE", instance, None, control)
        return seconds

    def gateway_write(self) -> float:
        gateway = self.server.connect("gateway")

        def write() -> None:
            for lines in self.requests:
                body = b'{"value_schema_id":%d,"records":[%s]}' % (self.id, b",".join(b'{"value":%s}' % line for line in lines))
                offsets = gateway.call("POST", f"/topics/{self.written}", body, {"Content-Type": self.media_type})["offsets"]
                expect("the gateway", sum(not o.get("error") for o in offsets), len(lines))

        return self.server.seconds(write)

    def console_search(self) -> float:
        """The filter needs the JSON of each record, and matches none."""
        console = self.server.connect("console")

        def search() -> None:
            events = console.text("POST", "/console/api/records/search", {"topic": self.read, "filter": "value.absent > 1"})
            if b'"ended":true' not in events:
                raise RuntimeError(f"the search has not reached the end: {events[-500:]!r}")

        return self.server.seconds(search)

    def console_send(self) -> float:
        """This is the plan for sending a file, which encodes all of its records."""
        console = self.server.connect("console")
        console.call("POST", "/console/api/session/changes", {"allow": True})

        def plan() -> None:
            for lines in self.requests:
                file = base64.b64encode(b"\n".join(lines)).decode()
                shown = console.call("POST", "/console/api/records/send", {"topic": self.written, "file": file, "valuesOnly": True})
                if "are written as" not in shown["summary"]:
                    raise RuntimeError(f"the console has not used the schema: {shown['summary']}")

        return self.server.seconds(plan)


def python_encoder(server: Server, topics: Topics) -> Callable[[], float]:
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(timestamp_pb2.DESCRIPTOR.serialized_pb)
    serialized = server.connect("registry").call("GET", f"/schemas/ids/{topics.id}?format=serialized")["schema"]
    message = message_factory.GetMessageClass(pool.AddSerializedFile(base64.b64decode(serialized)).message_types_by_name["Event"])
    lines = topics.lines[::5]

    def encode() -> float:
        before = time.process_time()
        for line in lines:
            json_format.Parse(line, message()).SerializeToString()
        return (time.process_time() - before) * len(topics.lines) / len(lines)

    return encode


def least(count: int, *sides: Callable[[], float]) -> list[float]:
    return [min(seconds) * 1e6 / count for seconds in zip(*([side() for side in sides] for _ in range(ROUNDS)))]


def measure(server: Server, shape: Shape) -> None:
    values = [shape.value(i) for i in range(int(shape.count * SCALE))]
    lines, avro_lines = ([json.dumps(v, separators=(",", ":"), default=f).encode() for v in values] for f in (as_text, as_milliseconds))
    name = shape.name.replace(" ", "-")
    avro = Topics(server, "AVRO", json.dumps({"type": "record", "name": "Event", "fields": shape.avro}), name, avro_lines)
    text = f'syntax = "proto3"; import "google/protobuf/timestamp.proto"; message Event {{ {shape.protobuf} }}'
    protobuf = Topics(server, "PROTOBUF", text, name, lines)
    (python,) = least(len(lines), python_encoder(server, protobuf))

    for title, way, encodes in [
        ("gregor consume --decode", Topics.consume, False),
        ("gateway, read", Topics.gateway_read, False),
        ("console, search", Topics.console_search, False),
        ("gregor produce --encode", Topics.produce, True),
        ("gateway, write", Topics.gateway_write, True),
        ("console, send a file", Topics.console_send, True),
    ]:
        ours, peer = least(len(lines), lambda: way(protobuf), lambda: way(avro))
        against_python = f"{python:.1f} | {ours / python:.2f}" if encodes else " | "
        print(f"| {shape.name} | {title} | {ours:.1f} | {peer:.1f} | {ours / peer:.2f} | {against_python} |", flush=True)


if __name__ == "__main__":
    print("| Record | Interface | Protobuf, µs | Avro, µs | Ratio | Python, µs | Ratio |\n|---|---|---|---|---|---|---|")
    with running() as started:
        for one in shapes():
            measure(started, one)
