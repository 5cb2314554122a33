# SPDX-License-Identifier: Apache-2.0
"""Prints the sorted rows of an Iceberg table: read_table.py LOCATION COLUMN..."""

import sys

from pyiceberg.table import StaticTable

location, *columns = sys.argv[1:]
rows = StaticTable.from_metadata(location).scan().to_arrow().flatten().to_pylist()
for row in sorted([row[column] for column in columns] for row in rows):
    print(*row)
