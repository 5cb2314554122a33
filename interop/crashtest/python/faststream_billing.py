# SPDX-License-Identifier: Apache-2.0
"""Copies orders to invoices with FastStream's defaults."""

import asyncio
import os

import faststream
import faststream.kafka

kafka = faststream.kafka.KafkaBroker(os.environ["KAFKA_BROKERS"])


@kafka.subscriber("orders", group_id="billing", auto_offset_reset="earliest")
@kafka.publisher("invoices")
async def invoice_of(order: dict) -> dict:
    return {"order": order["id"]}


asyncio.run(faststream.FastStream(kafka).run())
