# SPDX-License-Identifier: Apache-2.0
"""Does the jobs that clients/injected_faults_test.go describes, with confluent-kafka."""
import json
import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicCollection, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec


def send(producer):
    errors = []
    producer.produce("invoices", b"invoice", on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors[0]:
        raise KafkaException(errors[0])


def produce(config):
    send(Producer({**config, "enable.idempotence": False}))


def transact(config):
    producer = Producer({**config, "transactional.id": "billing", "transaction.timeout.ms": 600_000})
    consumer = Consumer({**config, "group.id": "billing"})
    group = consumer.consumer_group_metadata()
    consumer.close()
    producer.init_transactions()
    producer.begin_transaction()
    send(producer)
    producer.send_offsets_to_transaction([TopicPartition("orders", 0, 1)], group)
    producer.commit_transaction()


def consume(config, protocol, assignments):
    config = {**config, "group.id": "billing", "group.protocol": protocol, "auto.offset.reset": "error", "enable.auto.commit": False}
    if protocol == "classic":
        config.update({"session.timeout.ms": 300_000, "heartbeat.interval.ms": 100})
    consumer = Consumer({**config, "fetch.wait.max.ms": 50, "fetch.error.backoff.ms": 10})
    assigned = []
    try:
        consumer.subscribe(["orders"], on_assign=lambda _, partitions: assigned.extend(partitions))
        record = consumer.poll()
        if record.error():
            raise KafkaException(record.error())
        for partition in consumer.commit(offsets=[TopicPartition("orders", 0, 1)], asynchronous=False):
            if partition.error:
                raise KafkaException(partition.error)
        while len(assigned) < assignments:
            consumer.poll(0.05)
    finally:
        consumer.close()


def administer(config, call):
    admin = AdminClient(config)
    for future in call(admin).values():
        future.result()


JOBS = {
    "produce": produce,
    "transact": transact,
    "consume": lambda c: consume(c, "classic", 1),
    "rejoin": lambda c: consume(c, "classic", 2),
    "consume-848": lambda c: consume(c, "consumer", 1),
    "offsets": lambda c: administer(c, lambda a: a.list_offsets({TopicPartition("orders", 0): OffsetSpec.latest()})),
    "describe": lambda c: administer(c, lambda a: a.describe_topics(TopicCollection(["orders"]))),
    "create": lambda c: administer(c, lambda a: a.create_topics([NewTopic("refunds", 1, 1)])),
}

for line in sys.stdin:
    job, bootstrap = line.split()
    name = ""
    try:
        JOBS[job]({"bootstrap.servers": bootstrap, "client.id": "shop"})
    except KafkaException as e:
        name = e.args[0].name()
    print(json.dumps({"error": name}), flush=True)
