# The broker and the tool of its health check take their logins from one JAAS file.
services:
  one:
    image: apache/kafka
    ports: ["9092:9092"]
    volumes: ["data:/var/lib/kafka/data", "./logins.conf:/etc/kafka/logins.conf:ro", "./client.properties:/client.properties"]
    environment:
      KAFKA_OPTS: -Xss1m -Djava.security.auth.login.config=/etc/kafka/logins.conf
      KAFKA_NODE_ID: 7
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 7@one:7000
      KAFKA_CONTROLLER_LISTENER_NAMES: QUORUM
      KAFKA_LISTENERS: FROM_HOST://:9092,QUORUM://:7000
      KAFKA_ADVERTISED_LISTENERS: FROM_HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: FROM_HOST:SASL_PLAINTEXT,QUORUM:SASL_PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: FROM_HOST
      KAFKA_SASL_ENABLED_MECHANISMS: PLAIN
      KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
      KAFKA_SASL_MECHANISM_CONTROLLER_PROTOCOL: PLAIN
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
    healthcheck:
      test: /opt/kafka/bin/kafka-topics.sh --list --bootstrap-server localhost:9092 --command-config /client.properties
volumes: {data: }
