# Clients need a certificate unless the file says otherwise. The roles and the id are left to the image.
services:
  one:
    image: bitnami/kafka
    ports: ["9092:9092"]
    volumes: ["data:/bitnami/kafka/data", "./certs:/bitnami/kafka/config/certs:ro"]
    environment:
      KAFKA_ENABLE_KRAFT: "yes"
      KAFKA_TLS_TYPE: PEM
      KAFKA_CFG_LISTENERS: SSL://:9092,CONTROLLER://:7000
      KAFKA_CFG_ADVERTISED_LISTENERS: SSL://localhost:9092
      KAFKA_CFG_SECURITY_INTER_BROKER_PROTOCOL: SSL
volumes: {data: }
