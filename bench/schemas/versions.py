# SPDX-License-Identifier: Apache-2.0
"""Compares the registry's CPU time for requests about a subject with VERSIONS versions and about one with a single version.

A figure is the time of the whole server, in microseconds per request, and the least of three rounds. The schemas have FIELDS fields.
"""

import json
import os
from collections.abc import Callable

from server import Server, running

VERSIONS, FIELDS = int(os.environ.get("VERSIONS", "500")), int(os.environ.get("FIELDS", "40"))
ROUNDS, REQUESTS = 3, 20


def schema(kind: str, subject: str, version: int, other_notation: bool = False) -> dict:
    """The other notation is one that a Java serializer might send, and has another fingerprint."""
    names = [f"field{i}" for i in range(FIELDS)]
    if kind == "AVRO":
        order = {"order": "ascending"} if other_notation else {}
        fields = [{"name": name, "type": ["null", "string"], "default": None} | order for name in [*names, f"added{version}"]]
        text = json.dumps({"type": "record", "name": subject, "fields": fields})
    elif kind == "PROTOBUF":
        fields = "".join(f"string {name} = {i + 1}; " for i, name in enumerate(names))
        number = FIELDS + version
        text = f'syntax = "proto3"; message {subject} {{ {fields} string added{version} = {hex(number) if other_notation else number}; }}'
    else:
        properties = {name: {"type": "string"} for name in names}
        most = 1000 + version
        text = json.dumps({"title": subject, "properties": properties, "maxProperties": float(most) if other_notation else most})
    return {"schemaType": kind, "schema": text}


def measure(server: Server, kind: str) -> None:
    registry = server.connect("registry")
    counts: dict[str, int] = {}

    def register(subject: str) -> None:
        counts[subject] = counts.get(subject, 0) + 1
        entry = registry.call("POST", f"/subjects/{subject}/versions", schema(kind, subject, counts[subject]))
        if entry["version"] != counts[subject]:
            raise RuntimeError(f"{subject} has got the version {entry['version']} instead of {counts[subject]}")

    def look_up(subject: str, other_notation: bool) -> None:
        if registry.call("POST", f"/subjects/{subject}", schema(kind, subject, 1, other_notation))["version"] != 1:
            raise RuntimeError(f"the lookup in {subject} has found another version")

    def test(subject: str, route: str) -> None:
        if not registry.call("POST", f"/compatibility/subjects/{subject}/{route}", schema(kind, subject, 10_000))["is_compatible"]:
            raise RuntimeError(f"the schema does not fit {subject}")

    old, young = f"Old{kind}", [f"Young{kind}{i}" for i in range(ROUNDS * REQUESTS)]
    for subject in [old] * VERSIONS + young:
        register(subject)

    requests: dict[str, Callable[[str], object]] = {
        "look up the first version": lambda subject: look_up(subject, False),
        "the same in another notation": lambda subject: look_up(subject, True),
        "test compatibility": lambda subject: test(subject, "versions"),
        "the same with the latest version": lambda subject: test(subject, "versions/latest"),
        "get the latest version": lambda subject: registry.call("GET", f"/subjects/{subject}/versions/latest"),
        "register a new version": register,
    }
    for title, request in requests.items():
        many, one = [], []
        for start in range(0, len(young), REQUESTS):
            subjects = young[start : start + REQUESTS]
            many.append(server.seconds(lambda: [request(old) for _ in subjects]) * 1e6 / REQUESTS)
            one.append(server.seconds(lambda: [request(subject) for subject in subjects]) * 1e6 / REQUESTS)
        print(f"| {kind} | {title} | {min(many):.0f} | {min(one):.0f} | {min(many) / min(one):.2f} |", flush=True)


if __name__ == "__main__":
    print(f"| Format | Request | {VERSIONS} versions, µs | 1 version, µs | Ratio |\n|---|---|---|---|---|")
    with running() as started:
        for name in ("AVRO", "PROTOBUF", "JSON"):
            measure(started, name)
