# SPDX-License-Identifier: Apache-2.0
# Apache Kafka with its tools and its client, and the programs of java/.
jars java "$cache/java"
classes "$cache/java" "$cache/java" java/*.java
mkdir -p "$cache/java/META-INF/services"
echo Numbers >"$cache/java/META-INF/services/org.apache.kafka.connect.source.SourceConnector"
