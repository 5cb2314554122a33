# SPDX-License-Identifier: Apache-2.0
"""Copies orders to invoices with Quix Streams: quix_billing.py at-least-once|exactly-once"""

import os
import sys

import quixstreams

billing = quixstreams.Application(
    os.environ["KAFKA_BROKERS"],
    consumer_group="billing",
    auto_offset_reset="earliest",
    state_dir=os.environ["STATE_DIR"],
    processing_guarantee=sys.argv[1],
)
orders, invoices = billing.topic("orders"), billing.topic("invoices")
billing.dataframe(orders).apply(lambda order: {"order": order["id"]}).to_topic(invoices)
billing.run()
