# SPDX-License-Identifier: Apache-2.0
# Kafka's test jars, and the classes that run them against Gregor.
jars kafkatests/java "$cache/kafkatests"
shim=$cache/kafkatests/classes
classes "$shim" "$cache/kafkatests" kafkatests/java/*/*.java
rm -f "$shim/kafka/server/KafkaBroker.class"
mkdir -p "$shim/META-INF/services"
echo gregor.Rules >"$shim/META-INF/services/org.junit.jupiter.api.extension.Extension"
echo rootLogger.level=warn >"$shim/log4j2.properties" # It has no appender. Some tests add one to wait for a warning.
