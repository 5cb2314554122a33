# SPDX-License-Identifier: Apache-2.0
"""A librdkafka member of a group that locks its partitions in a folder, and fails if another member still has one of them."""
import os
import sys
import time

from args import A, num, out, stop_event
from confluent_kafka import Consumer


def lock(_, partitions):
    for p in partitions:
        os.mkdir(f"{A['locks']}/{p.partition}")
        owned.add(p.partition)
    out(assigned=sorted(owned))


def unlock(_, partitions):
    for p in partitions:
        owned.remove(p.partition)
        out(assigned=sorted(owned))
        time.sleep(0.2)  # The member finishes its work first.
        os.rmdir(f"{A['locks']}/{p.partition}")


owned, stop = set(), stop_event()
classic = {"partition.assignment.strategy": "cooperative-sticky", "heartbeat.interval.ms": 500, "session.timeout.ms": num("session", 6000)}
protocol = {"group.protocol": "consumer"} if A["strategy"] == "consumer" else classic
consumer = Consumer({"bootstrap.servers": A["bootstrap"], "group.id": A["group"], **protocol})
consumer.subscribe([A["topic"]], on_assign=lock, on_revoke=unlock)
while not stop.is_set():
    message = consumer.poll(0.2)
    if message is not None and message.error():
        sys.exit(message.error().str())
consumer.close()
out(done=True)
