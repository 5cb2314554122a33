# SPDX-License-Identifier: Apache-2.0
# The oldest clients that Kafka 4.4 serves. That of librdkafka is compiled with cgo.
need "command -v gcc" gcc
jars oldest "$cache/oldest/java"
python oldest/requirements.txt "$cache/oldest/python"
node oldest "$cache/oldest/node" node/client.js
