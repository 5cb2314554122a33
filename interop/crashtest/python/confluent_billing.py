# SPDX-License-Identifier: Apache-2.0
"""Copies orders to invoices with confluent-kafka: confluent_billing.py defaults|careful|transactions [GROUP_PROTOCOL]"""

import os
import signal
import sys
import threading

import confluent_kafka

style = sys.argv[1]
address = {"bootstrap.servers": os.environ["KAFKA_BROKERS"]}
stopping = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopping.set())


def defaults(orders):
    """Leaves the commits to the client, which does not know whether the invoices are stored."""
    for order in orders:
        producer.produce("invoices", key=order.key(), value=order.value())


def careful(orders):
    outcomes = []
    for order in orders:
        producer.produce("invoices", key=order.key(), value=order.value(), on_delivery=lambda error, _: outcomes.append(error))
    producer.flush()
    if any(outcomes):
        sys.exit(f"an invoice was not stored: {outcomes}")
    consumer.commit(asynchronous=False)


def transactions(orders):
    producer.begin_transaction()
    defaults(orders)
    producer.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
    producer.commit_transaction()


bill, producer_settings = {
    "defaults": (defaults, {}),
    "careful": (careful, {"enable.idempotence": True}),
    # When all brokers are down, librdkafka 2.16 discards its handles of them, but keeps one as the group's coordinator. The next
    # send_offsets_to_transaction then waits for that handle, with Apache Kafka too.
    "transactions": (transactions, {"transactional.id": "billing", "metadata.recovery.strategy": "none"}),
}[style]
producer = confluent_kafka.Producer(address | producer_settings)
if bill is transactions:
    producer.init_transactions()
consumer = confluent_kafka.Consumer(address | {
    "group.id": "billing",
    "group.protocol": sys.argv[2] if len(sys.argv) > 2 else "classic",
    "auto.offset.reset": "earliest",
    "enable.auto.commit": bill is defaults,
})
consumer.subscribe(["orders"])

while not stopping.is_set():
    producer.poll(0)
    if received := [message for message in consumer.consume(100, timeout=0.2) if message.error() is None]:
        bill(received)
producer.flush(10)
consumer.close()
