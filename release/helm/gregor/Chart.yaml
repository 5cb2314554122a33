apiVersion: v2
name: gregor
description: Gregor, a broker that is compatible with Apache Kafka.
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.28.0-0"
