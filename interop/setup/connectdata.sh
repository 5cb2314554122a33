# SPDX-License-Identifier: Apache-2.0
# The driver of Kafka's transforms and converters. The Python serializers come from the part "registry".
classes "$cache/connectdata" "$cache/java" connectdata/ConnectData.java
