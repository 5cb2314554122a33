# One broker for ZooKeeper with users, started through the image's scripts. It cannot reach its advertised port.
services:
  one:
    image: bitnami/kafka
    ports: ["9092:7001"]
    volumes: ["data:/bitnami/kafka"]
    entrypoint: [/entrypoint.sh, /run.sh]
    environment:
      KAFKA_CFG_ZOOKEEPER_CONNECT: keeper:2181
      KAFKA_CFG_LISTENERS: SASL_PLAINTEXT://:7001,PLAINTEXT://:7002
      KAFKA_CFG_ADVERTISED_LISTENERS: SASL_PLAINTEXT://localhost:9092,PLAINTEXT://:7002
      KAFKA_CFG_AUTHORIZER_CLASS_NAME: kafka.security.auth.SimpleAclAuthorizer
      KAFKA_CFG_SUPER_USERS: User:shop;User:ANONYMOUS
      KAFKA_CLIENT_USERS: audit,shop
      KAFKA_CLIENT_PASSWORDS: fig,plum
volumes: {data: }
