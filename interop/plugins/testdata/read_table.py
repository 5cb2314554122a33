# SPDX-License-Identifier: Apache-2.0
"""Prints the sorted rows of an Iceberg table: read_table.py LOCATION COLUMN... [PROPERTY=VALUE...]"""

import sys

from pyiceberg.table import StaticTable

location, *arguments = sys.argv[1:]
columns = [argument for argument in arguments if "=" not in argument]
properties = dict(argument.split("=", 1) for argument in arguments if "=" in argument)

rows = StaticTable.from_metadata(location, properties).scan().to_arrow().flatten().to_pylist()
for row in sorted([row[column] for column in columns] for row in rows):
    print(*row)
