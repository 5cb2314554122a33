# One broker for ZooKeeper with its authorizer, and a service that creates the topics.
services:
  one:
    image: confluentinc/cp-kafka
    ports: ["9092:9092"]
    volumes: ["data:/var/lib/kafka/data"]
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_ZOOKEEPER_CONNECT: keeper:2181
      KAFKA_ADVERTISED_LISTENERS: INSIDE://one:7001,OUTSIDE://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_AUTHORIZER_CLASS_NAME: kafka.security.authorizer.AclAuthorizer
      KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND: "true"
      KAFKA_LOG4J_LOGGERS: kafka.server=WARN
  init:
    image: confluentinc/cp-kafka
    entrypoint: [/bin/sh, -ec]
    command:
      - |
        cub kafka-ready -b one:7001 1 60
        names=(orders refunds)
        for name in "$${names[@]}"; do kafka-topics --bootstrap-server one:7001 --create --if-not-exists --topic "$$name"; done
volumes: {data: }
