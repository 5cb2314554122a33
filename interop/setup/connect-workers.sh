# SPDX-License-Identifier: Apache-2.0
# Kafka's file connectors, and logging, for a Java worker in one group with ours.
jars java/workers "$cache/java-workers"
