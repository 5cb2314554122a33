# SPDX-License-Identifier: Apache-2.0
# The schema registry's clients of Python and Node.
python registry/requirements.txt "$cache/registry/python"
node registry "$cache/registry/node" registry/client.js

# Avro's own library, which the conversions of values are compared with.
jars registry "$cache/registry/java"
classes "$cache/registry/java" "$cache/registry/java" registry/AvroValues.java
