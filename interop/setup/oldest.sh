# SPDX-License-Identifier: Apache-2.0
# The oldest clients that Kafka 4.4 serves. That of librdkafka is compiled with cgo.
need "command -v gcc" gcc
jars oldest "$cache/oldest/java"
# kafka-python 2.0.2 cannot be imported by Python 3.12 or later, so it runs on the Python 3.11 of Debian 12.
need "/usr/bin/python3 -c 'import venv, ensurepip'" python3-venv
python oldest/requirements.txt "$cache/oldest/python" /usr/bin/python3
node oldest "$cache/oldest/node" node/client.js
