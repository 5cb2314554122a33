# Three nodes on one machine, each broker and controller. Clients in other
# containers connect to kafka-1:19092, clients on this machine to localhost:29092.
# Commands inside a node use localhost:9092, which is the listener TOOLS.
# The console is at http://localhost:29644/console/.
x-node: &node
  image: gregor:latest
x-environment: &environment
  CLUSTER_ID: 4L6g3nShT-eMCtK--X86sw # make your own: docker run --rm gregor gregor kafka-storage random-uuid
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_LISTENERS: PLAINTEXT://:19092,CONTROLLER://:9093,PLAINTEXT_HOST://:9094,TOOLS://:9092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT,TOOLS:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LOG_DIRS: /var/lib/kafka/data/log
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_GREGOR_HTTP_LISTENER: ":9644"
  KAFKA_GREGOR_CONSOLE_ENABLE: "true"
services:
  kafka-1:
    <<: *node
    hostname: kafka-1
    ports:
      - "29092:9094"
      - "127.0.0.1:29644:9644"
    volumes:
      - data-1:/var/lib/kafka/data
    environment:
      <<: *environment
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-1:19092,PLAINTEXT_HOST://localhost:29092,TOOLS://kafka-1:9092
  kafka-2:
    <<: *node
    hostname: kafka-2
    ports:
      - "39092:9094"
    volumes:
      - data-2:/var/lib/kafka/data
    environment:
      <<: *environment
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-2:19092,PLAINTEXT_HOST://localhost:39092,TOOLS://kafka-2:9092
  kafka-3:
    <<: *node
    hostname: kafka-3
    ports:
      - "49092:9094"
    volumes:
      - data-3:/var/lib/kafka/data
    environment:
      <<: *environment
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-3:19092,PLAINTEXT_HOST://localhost:49092,TOOLS://kafka-3:9092
volumes:
  data-1:
  data-2:
  data-3:
