# SPDX-License-Identifier: Apache-2.0
"""aiokafka. It has only the verbs append and consume, and consumes only from the start."""
import asyncio

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import KafkaError
from args import A, VERB, appends, num, out, record, yes


async def connect():
    p = AIOKafkaProducer(bootstrap_servers=A["bootstrap"], client_id="aiokafka-interop", enable_idempotence=True, linger_ms=100)
    await p.start()
    return p


async def append():
    p = await connect()
    for values, headers in appends():
        try:
            sent = [await p.send(A["topic"], value, key=A["key"].encode(), headers=headers) for value in values]
            out(step="written", o=(await asyncio.gather(*sent))[0].offset)
        except KafkaError as e:  # The library has one error for all codes above 82, so it cannot tell a conflict.
            if not yes("keep"):
                await p.stop()
                p = await connect()
            out(step="unknown", error=repr(e))
    await p.stop()
    out(done=True)


async def consume():
    async with AIOKafkaConsumer(A["topic"], bootstrap_servers=A["bootstrap"], auto_offset_reset="earliest") as c:
        out(ready=True)
        for _ in range(num("n", 1)):
            m = await asyncio.wait_for(c.getone(), num("timeout", 30))
            record(m.partition, m.offset, m.key, m.value, m.headers)
    out(done=True)


asyncio.run({"append": append, "consume": consume}[VERB]())
