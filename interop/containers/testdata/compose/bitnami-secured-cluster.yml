# Three nodes with TLS and a login on every listener, and with ACLs.
x-environment: &environment
  KAFKA_KRAFT_CLUSTER_ID: b3JjaGFyZC1jbHVzdGVyMQ
  KAFKA_TLS_TYPE: PEM
  KAFKA_CLIENT_USERS: shop
  KAFKA_CLIENT_PASSWORDS: plum
  KAFKA_INTER_BROKER_USER: broker
  KAFKA_INTER_BROKER_PASSWORD: 'a "quince", a \ and ü'
  KAFKA_CONTROLLER_USER: voter
  KAFKA_CONTROLLER_PASSWORD: medlar
  KAFKA_CFG_PROCESS_ROLES: controller,broker
  KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 0@one:7000,1@two:7000,2@three:7000
  KAFKA_CFG_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CFG_INTER_BROKER_LISTENER_NAME: INSIDE
  KAFKA_CFG_LISTENERS: CONTROLLER://:7000,INSIDE://:7001,OUTSIDE://:9092
  KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:SASL_SSL,INSIDE:SASL_SSL,OUTSIDE:SASL_SSL
  KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL: PLAIN
  KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL: SCRAM-SHA-256
  KAFKA_CFG_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
  KAFKA_CFG_SUPER_USERS: User:voter;User:broker;User:shop
  KAFKA_CFG_EARLY_START_LISTENERS: CONTROLLER
  KAFKA_CFG_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_CFG_OFFSETS_TOPIC_REPLICATION_FACTOR: 3
  KAFKA_CFG_OFFSETS_TOPIC_NUM_PARTITIONS: 3
  KAFKA_CFG_MIN_INSYNC_REPLICAS: 2
services:
  one:
    hostname: one
    image: bitnami/kafka
    ports: ["9092:9092"]
    volumes: ["one:/bitnami/kafka", "./certs:/opt/bitnami/kafka/config/certs:ro"]
    environment:
      <<: *environment
      KAFKA_CFG_NODE_ID: 0
      KAFKA_CFG_ADVERTISED_LISTENERS: INSIDE://:7001,OUTSIDE://localhost:9092
  two:
    hostname: two
    image: bitnami/kafka
    ports: ["9093:9092"]
    volumes: ["two:/bitnami/kafka", "./certs:/opt/bitnami/kafka/config/certs:ro"]
    environment:
      <<: *environment
      KAFKA_CFG_NODE_ID: 1
      KAFKA_CFG_ADVERTISED_LISTENERS: INSIDE://:7001,OUTSIDE://localhost:9093
  three:
    hostname: three
    image: bitnami/kafka
    ports: ["9094:9092"]
    volumes: ["three:/bitnami/kafka", "./certs:/opt/bitnami/kafka/config/certs:ro"]
    environment:
      <<: *environment
      KAFKA_CFG_NODE_ID: 2
      KAFKA_CFG_ADVERTISED_LISTENERS: INSIDE://:7001,OUTSIDE://localhost:9094
volumes: {one: , two: , three: }
