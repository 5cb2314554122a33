# SPDX-License-Identifier: Apache-2.0
"""An application that keeps writing the topic orders, until its input ends.

application.py FILE NAME [GROUP] takes the client's settings from a file of the guide. With a group
it also reads the topic. It prints "sent VALUE", "read VALUE" and "error NAME".
"""
import itertools
import select
import sys

from confluent_kafka import Consumer, KafkaException, Producer


def report(*words):
    print(*words, flush=True)


def delivered(error, message):
    if error:
        report("error", error.name())
    else:
        report("sent", message.value().decode())


with open(sys.argv[1]) as lines:
    settings = dict(line.strip().split("=", 1) for line in lines)
producer = Producer(settings)
consumer = None
if len(sys.argv) > 3:
    consumer = Consumer({**settings, "group.id": sys.argv[3], "auto.offset.reset": "earliest", "heartbeat.interval.ms": 300})
    consumer.subscribe(["orders"])

for i in itertools.count():
    if select.select([sys.stdin], [], [], 0.1)[0]:
        break
    try:
        producer.produce("orders", f"{sys.argv[2]}-{i}", on_delivery=delivered)
    except KafkaException as refusal:  # After a denial, librdkafka refuses further records at once.
        report("error", refusal.args[0].name())
    producer.flush()
    for message in consumer.consume(100, 0) if consumer is not None else []:
        if message.error():
            report("error", message.error().name())
        else:
            report("read", message.value().decode())

if consumer is not None:
    consumer.close()
