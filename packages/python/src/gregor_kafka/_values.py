# SPDX-License-Identifier: Apache-2.0
"""Records and users, and their form in the protocol."""

import gc
import io
import itertools
import struct
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, fields, make_dataclass

from ._process import GregorError

Data = bytes | str | None
Headers = Mapping[str, Data] | Sequence[tuple[str, Data]]


@dataclass(frozen=True)
class NewRecord:
    """A record to produce. Text is written as UTF-8. By default, the key decides the partition, and the time is now."""

    value: Data
    _: KW_ONLY
    key: Data = None
    headers: Headers = ()
    timestamp_ms: int | None = None
    partition: int | None = None


@dataclass(frozen=True)
class Position:
    """Where a record was written."""

    partition: int
    offset: int


@dataclass(frozen=True, slots=True)
class Record:
    """A committed record of a topic."""

    value: bytes | None
    key: bytes | None
    headers: list[tuple[str, bytes | None]]
    timestamp_ms: int
    partition: int
    offset: int

    @property
    def text(self) -> str | None:
        """The value, decoded as UTF-8."""
        return None if self.value is None else self.value.decode()

    @property
    def key_text(self) -> str | None:
        """The key, decoded as UTF-8."""
        return None if self.key is None else self.key.decode()


@dataclass(frozen=True)
class GroupOffset:
    """A group's position in a partition. ``committed`` and ``lag`` are None if the group has committed nothing there."""

    topic: str
    partition: int
    committed: int | None
    end: int
    lag: int | None


@dataclass(frozen=True)
class User:
    """The login of a user of a secured broker. Both sets of properties include the broker's address."""

    name: str
    password: str
    security_protocol: str
    sasl_mechanism: str
    ca_pem: str
    java_properties: dict[str, str]
    librdkafka_properties: dict[str, str]


# The integers of packed records. docs/reference/test-broker.md describes the layout.
_RECORD = struct.Struct("<iqqiii")
_HEADER = struct.Struct("<ii")
_POSITION = struct.Struct("<iq")
_ABSENT = -1


def pack_records(records: Iterable[NewRecord | Data]) -> bytes:
    parts: list[bytes] = []
    for record in records:
        if isinstance(record, NewRecord):
            parts.append(pack_record(record.value, record.key, record.headers, record.timestamp_ms, record.partition))
        else:
            length, value = _measure(record)
            parts += _RECORD.pack(_ABSENT, _ABSENT, _ABSENT, 0, _ABSENT, length), value
    return b"".join(parts)


def pack_record(value: Data, key: Data, headers: Headers, timestamp_ms: int | None, partition: int | None) -> bytes:
    partition = _ABSENT if partition is None else _checked("partition", partition, 31)
    timestamp_ms = _ABSENT if timestamp_ms is None else _checked("timestamp_ms", timestamp_ms, 63)
    (key_length, key), (value_length, value) = _measure(key), _measure(value)
    parts = [_RECORD.pack(partition, _ABSENT, timestamp_ms, len(headers), key_length, value_length), key, value]
    if headers:
        for name, data in headers.items() if isinstance(headers, Mapping) else headers:
            (key_length, key), (value_length, value) = _measure(name), _measure(data)
            parts += _HEADER.pack(key_length, value_length), key, value
    return b"".join(parts)


def _checked(name: str, number: int, bits: int) -> int:
    if not isinstance(number, int) or not 0 <= number < 1 << bits:
        raise GregorError(f"the field {name} must be an integer from 0 to {(1 << bits) - 1}, not {number!r}", "invalid")
    return number


def _measure(data: Data) -> tuple[int, bytes]:
    if data is None:
        return _ABSENT, b""
    if isinstance(data, str):
        data = data.encode()
    elif not isinstance(data, bytes):
        if not isinstance(data, bytearray | memoryview):
            raise TypeError(f"a key, value or header must be bytes, str or None, not {type(data).__name__}: serialize it first")
        data = bytes(data)
    return len(data), data


def unpack_position(packed: bytes) -> Position:
    return Position(*_POSITION.unpack(packed))


def unpack_positions(packed: bytes) -> list[Position]:
    return list(itertools.starmap(Position, _POSITION.iter_unpack(packed)))


# The constructor of a frozen class takes twice as long as all the rest of unpack_records. A record begins as this twin instead.
_Draft = make_dataclass("_Draft", [field.name for field in fields(Record)], slots=True)


def unpack_records(packed: bytes) -> list[Record]:
    """Pauses the garbage collector, which would visit the new records again and again, although they have no cycles."""
    if not gc.isenabled():
        return _unpack_records(packed)
    try:
        gc.disable()
        return _unpack_records(packed)
    finally:
        gc.enable()


def _unpack_records(packed: bytes) -> list[Record]:
    read, records = io.BytesIO(packed).read, []
    while prefix := read(_RECORD.size):
        partition, offset, timestamp_ms, header_count, key_length, value_length = _RECORD.unpack(prefix)
        key = None if key_length == _ABSENT else read(key_length)
        value = None if value_length == _ABSENT else read(value_length)
        headers: list[tuple[str, bytes | None]] = []
        while len(headers) < header_count:
            key_length, value_length = _HEADER.unpack(read(_HEADER.size))
            headers.append((read(key_length).decode(errors="replace"), None if value_length == _ABSENT else read(value_length)))
        record = _Draft(value, key, headers, timestamp_ms, partition, offset)
        record.__class__ = Record
        records.append(record)
    return records
