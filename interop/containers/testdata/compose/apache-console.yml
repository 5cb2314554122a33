# No id and no listeners: only a log level, the console, and data beside the image's volume.
services:
  one:
    image: apache/kafka
    ports: ["9092:9092"]
    volumes: ["data:/var/lib/kafka"]
    environment:
      KAFKA_LOG_DIRS: /var/lib/kafka/records
      KAFKA_LOG4J_ROOT_LOGLEVEL: WARN
      KAFKA_GREGOR_HTTP_LISTENER: ":9644"
      KAFKA_GREGOR_CONSOLE_ENABLE: "true"
    healthcheck:
      test: nc -z localhost 9092 && wget -qO- "http://$$(hostname -i):9644/console/"
volumes: {data: }
