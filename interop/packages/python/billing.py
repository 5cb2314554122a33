# SPDX-License-Identifier: Apache-2.0
"""The application of the guide's examples, with the client that CLIENT names. With FAULTY, it has two common faults: its
producer is not idempotent, and its consumer commits an order before it has written the invoice. After an error it starts again."""

import asyncio
import contextlib
import os
import threading
import traceback

FAULTY = bool(os.environ.get("FAULTY"))


def bill_with_confluent_kafka(servers, stopped):
    from confluent_kafka import Consumer, KafkaException, Producer

    producer = Producer({"bootstrap.servers": servers, "enable.idempotence": not FAULTY})
    settings = {"bootstrap.servers": servers, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    with contextlib.closing(Consumer(settings)) as consumer:
        consumer.subscribe(["orders"])
        while not stopped.is_set():
            order = consumer.poll(0.05)
            if order is None:
                continue
            if FAULTY:
                consumer.commit(order, asynchronous=False)
            errors = []
            producer.produce("invoices", order.value(), on_delivery=lambda error, _: errors.append(error))
            producer.flush()
            if errors[0]:
                raise KafkaException(errors[0])
            consumer.commit(order, asynchronous=False)


def bill_with_kafka_python(servers, stopped):
    from kafka import KafkaConsumer, KafkaProducer

    settings = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
    with (
        contextlib.closing(KafkaProducer(bootstrap_servers=servers, enable_idempotence=not FAULTY, retries=10)) as producer,
        contextlib.closing(KafkaConsumer("orders", bootstrap_servers=servers, **settings)) as consumer,
    ):
        # Otherwise the client joins before it knows the topic, and can miss its second assignment if a short poll ends meanwhile.
        consumer.partitions_for_topic("orders")
        while not stopped.is_set():
            for (order,) in consumer.poll(50, max_records=1).values():
                if FAULTY:
                    consumer.commit()
                producer.send("invoices", order.value).get()
                consumer.commit()


async def bill_with_aiokafka(servers, stopped):
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

    settings = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
    async with (
        AIOKafkaProducer(bootstrap_servers=servers, enable_idempotence=not FAULTY) as producer,
        AIOKafkaConsumer("orders", bootstrap_servers=servers, **settings) as consumer,
    ):
        while not stopped.is_set():
            for (order,) in (await consumer.getmany(timeout_ms=50, max_records=1)).values():
                if FAULTY:
                    await consumer.commit()
                await producer.send_and_wait("invoices", order.value)
                await consumer.commit()


CLIENTS = {
    "confluent-kafka": bill_with_confluent_kafka,
    "kafka-python": bill_with_kafka_python,
    "aiokafka": lambda servers, stopped: asyncio.run(bill_with_aiokafka(servers, stopped)),
}


@contextlib.contextmanager
def Billing(servers):
    """Runs the application in a thread. It finishes its current order before it ends."""
    bill, stopped = CLIENTS[os.environ["CLIENT"]], threading.Event()

    def run():
        while not stopped.is_set():
            try:
                bill(servers, stopped)
            except Exception:
                traceback.print_exc()

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


@contextlib.asynccontextmanager
async def billing_task(servers):
    """Runs the application in the test's event loop."""
    stopped = asyncio.Event()
    task = asyncio.create_task(bill_with_aiokafka(servers, stopped))
    try:
        yield
    finally:
        stopped.set()
        await task
