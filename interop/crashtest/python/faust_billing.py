# SPDX-License-Identifier: Apache-2.0
"""Copies orders to invoices with Faust's defaults: faust_billing.py worker --without-web"""

import os

import faust

billing = faust.App("billing", broker=f"kafka://{os.environ['KAFKA_BROKERS']}", datadir=os.environ["STATE_DIR"])
orders, invoices = billing.topic("orders"), billing.topic("invoices")


@billing.agent(orders)
async def write_invoices(stream):
    async for order in stream:
        await invoices.send(value={"order": order["id"]})


if __name__ == "__main__":
    billing.main()
