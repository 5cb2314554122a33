# SPDX-License-Identifier: Apache-2.0
"""Compares the CPU time of the Python package's produce, produce_all and records with that of librdkafka against the same broker.

bench/testbroker/run starts it. A figure is the time of this process and the broker together, and the median of ROUNDS rounds.
librdkafka's clients are made and connected before the measurement.
"""

import os
import statistics
import sys
import time
from collections.abc import Callable

from confluent_kafka import Consumer, Producer, TopicPartition
from gregor_kafka import Gregor

import localgregor

ROUNDS, RECORDS = int(os.environ.get("ROUNDS", "5")), int(os.environ.get("RECORDS", "20000"))
CALLS = RECORDS // 20
VALUE = b"x" * int(sys.argv[1] if len(sys.argv) > 1 else 100)


def cpu_seconds(gregor: Gregor, work: Callable[[], object]) -> float:
    before = time.process_time() + localgregor.cpu_seconds(gregor.pid)
    work()
    return time.process_time() + localgregor.cpu_seconds(gregor.pid) - before


def one_round(gregor: Gregor) -> dict[str, tuple[float, float]]:
    """Returns the microseconds per record of the package and of librdkafka."""
    producer = Producer({"bootstrap.servers": gregor.bootstrap_servers})
    consumer = Consumer({"bootstrap.servers": gregor.bootstrap_servers, "group.id": "bench", "enable.auto.commit": False})
    for topic in ("single", "ours", "theirs"):
        gregor.create_topic(topic)
    gregor.produce("single", VALUE)
    producer.produce("single", VALUE)
    producer.flush()
    consumer.list_topics()

    def send(topic: str, count: int) -> None:
        for _ in range(count):
            producer.produce(topic, VALUE)
        assert producer.flush() == 0

    def consume() -> None:
        consumer.assign([TopicPartition("theirs", 0, 0)])
        values: list[bytes] = []
        while len(values) < RECORDS:
            values += [message.value() for message in consumer.consume(min(1000, RECORDS - len(values)))]

    def read() -> None:
        assert len([record.value for record in gregor.records("ours")]) == RECORDS

    pairs = {
        "produce": (
            CALLS,
            lambda: [gregor.produce("single", VALUE) for _ in range(CALLS)],
            lambda: [send("single", 1) for _ in range(CALLS)],
        ),
        "produce_all": (RECORDS, lambda: gregor.produce_all("ours", [VALUE] * RECORDS), lambda: send("theirs", RECORDS)),
        "records": (RECORDS, read, consume),
    }
    times = {name: tuple(cpu_seconds(gregor, work) * 1e6 / count for work in both) for name, (count, *both) in pairs.items()}
    consumer.close()
    return times


rounds = []
for _ in range(ROUNDS):
    with Gregor(timeout=300) as started:
        rounds.append(one_round(started))
print(f"CPU time in microseconds per record of {len(VALUE)} bytes")
for method in rounds[0]:
    ours, theirs = (statistics.median(times[method][side] for times in rounds) for side in (0, 1))
    print(f"{method:12} {ours:8.1f}   librdkafka {theirs:8.1f}   {ours / theirs:5.1f} times")
