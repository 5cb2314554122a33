# SPDX-License-Identifier: Apache-2.0

"""A share consumer of librdkafka, as share_groups_test.go describes it."""

import json
import sys

from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer


def report(step, m):
    line = {"library": "librdkafka", "step": step, "p": m.partition(), "o": m.offset(), "count": m.delivery_count()}
    print(json.dumps(line), flush=True)


def work(consumer):
    finished = []
    for m in consumer.poll(0.2):
        report("delivered", m)
        if m.value() == b"release" or m.value() == b"retry" and m.delivery_count() == 1:
            consumer.acknowledge(m, AcknowledgeType.RELEASE)
        else:
            consumer.acknowledge(m, AcknowledgeType.REJECT if m.value() == b"reject" else AcknowledgeType.ACCEPT)
            finished.append(m)
    stored = {p.partition for p, error in consumer.commit_sync(10).items() if error is None}
    for m in finished:
        if m.partition() in stored:
            report("confirmed", m)


def main(brokers, group, topic):
    consumer = ShareConsumer({"bootstrap.servers": brokers, "group.id": group, "share.acknowledgement.mode": "explicit"})
    consumer.subscribe([topic])
    while True:
        try:
            work(consumer)
        except KafkaException as e:
            if e.args[0].fatal():
                raise
            print(e, file=sys.stderr)


main(*sys.argv[1:])
