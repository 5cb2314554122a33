# SPDX-License-Identifier: Apache-2.0
# The Kafka modules of Testcontainers.
python containers/testcontainers/python/requirements.txt "$cache/testcontainers/python"
jars containers/testcontainers/java "$cache/testcontainers/java"
node containers/testcontainers/node "$cache/testcontainers/node" containers/testcontainers/node/program.mjs
go mod download -C containers/testcontainers/go
