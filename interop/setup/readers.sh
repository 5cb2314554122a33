# SPDX-License-Identifier: Apache-2.0
# Python's readers of Parquet and Avro, and its client of StatsD.
python objects/requirements.txt "$cache/objects-python"
