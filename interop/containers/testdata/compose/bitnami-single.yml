# Bitnami's user and volume, a quorum without voters, and a script for the first start.
services:
  one:
    image: bitnami/kafka
    user: "1001"
    ports: ["9092:9092"]
    volumes: ["data:/bitnami", "./first-start.sh:/docker-entrypoint-initdb.d/topics.sh"]
    environment:
      - KAFKA_CFG_NODE_ID=0
      - KAFKA_CFG_PROCESS_ROLES=controller,broker
      - KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER
      - KAFKA_CFG_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:7000
      - KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092
      - KAFKA_CFG_AUTO_CREATE_TOPICS_ENABLE=false
    healthcheck:
      test: test -e /bitnami/kafka/created
volumes: {data: }
