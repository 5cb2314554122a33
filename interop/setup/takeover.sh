# SPDX-License-Identifier: Apache-2.0
# The oldest release with KRaft and the newest with ZooKeeper that Gregor takes over. old-kafkas.sh has the function, and Kafka 2.8.
old_kafka 2.13 3.3.2
old_kafka 2.13 3.9.1
classes "$cache/takeover" "$cache/java" takeover/Shop.java
