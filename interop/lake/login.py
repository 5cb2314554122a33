# SPDX-License-Identifier: Apache-2.0
"""Logs in to a catalog with each password, and prints what PyIceberg and DuckDB read from shop.orders: login.py URI USER PASSWORD..."""

import importlib.resources
import os
import sys

import duckdb
from pyiceberg.catalog import load_catalog

uri, user, *passwords = sys.argv[1:]


def with_pyiceberg(password):
    catalog = load_catalog("gregor", uri=uri, credential=f"{user}:{password}")
    return catalog.load_table("shop.orders").scan().to_arrow()["v"].to_pylist()


def with_duckdb(password):
    db = duckdb.connect(config={"autoinstall_known_extensions": False})
    for name in ("avro", "httpfs", "iceberg"):
        db.load_extension(str(next(importlib.resources.files(f"duckdb_extension_{name}").rglob("*.duckdb_extension"))))
    db.sql(f"ATTACH 'gregor' AS lake (TYPE iceberg, ENDPOINT '{uri}', CLIENT_ID '{user}', CLIENT_SECRET '{password}')")
    return [v for (v,) in db.sql("SELECT v FROM lake.shop.orders").fetchall()]


for password in passwords:
    for read in (with_pyiceberg, with_duckdb):
        try:
            print(read(password), flush=True)
        except Exception as error:
            print("refused", flush=True)
            print(repr(error), file=sys.stderr, flush=True)
os._exit(0)  # Arrow's threads can abort an ordinary exit.
