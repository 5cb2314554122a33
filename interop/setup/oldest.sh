# SPDX-License-Identifier: Apache-2.0
# The oldest clients that Kafka 4.4 serves. That of librdkafka is compiled with cgo.
need "command -v gcc" gcc
jars oldest "$cache/oldest/java"
# Python 3.12 and later cannot import kafka-python 2.0.2, so oldest/.python-version names the Python of Debian 12.
need "python3.11 -c 'import ensurepip'" python3.11-venv
python oldest/requirements.txt "$cache/oldest/python"
node oldest "$cache/oldest/node" node/client.js
