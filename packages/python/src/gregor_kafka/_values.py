# SPDX-License-Identifier: Apache-2.0
"""Records and users, and their form in the protocol."""

from base64 import b64decode, b64encode
from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, dataclass

from ._process import Fields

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


@dataclass(frozen=True)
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
class User:
    """The login of a user of a secured broker. Both sets of properties include the broker's address."""

    name: str
    password: str
    security_protocol: str
    sasl_mechanism: str
    ca_pem: str
    java_properties: dict[str, str]
    librdkafka_properties: dict[str, str]


def encode_record(record: NewRecord) -> Fields:
    headers = record.headers.items() if isinstance(record.headers, Mapping) else record.headers
    return {
        "key": _encode(record.key),
        "value": _encode(record.value),
        "headers": [{"key": key, "value": _encode(value)} for key, value in headers],
        "timestamp_ms": record.timestamp_ms,
        "partition": record.partition,
    }


def decode_records(result: Fields) -> list[Record]:
    return [_decode_record(record) for record in result["records"]]


def _decode_record(record: Fields) -> Record:
    headers = [(header["key"], _decode(header["value"])) for header in record["headers"]]
    return Record(_decode(record["value"]), _decode(record["key"]), headers, record["timestamp_ms"], record["partition"], record["offset"])


def _encode(data: Data) -> str | None:
    if data is None:
        return None
    if not isinstance(data, str | bytes | bytearray | memoryview):
        raise TypeError(f"a key, value or header must be bytes, str or None, not {type(data).__name__}: serialize it first")
    return b64encode(data.encode() if isinstance(data, str) else data).decode()


def _decode(text: str | None) -> bytes | None:
    return None if text is None else b64decode(text)
