# A start script edits the image's steps: it formats with its own id and a user, and adds a property that groups need.
services:
  one:
    image: confluentinc/cp-kafka
    ports: ["9092:9092"]
    volumes: ["data:/var/lib/kafka/data"]
    environment:
      KAFKA_BROKER_ID: 7
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 7@one:7000
      KAFKA_CONTROLLER_LISTENER_NAMES: QUORUM
      KAFKA_LISTENERS: PLAINTEXT://one:7001,SASL_PLAINTEXT://:9092,QUORUM://one:7000
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://one:7001,SASL_PLAINTEXT://localhost:9092
      KAFKA_SASL_ENABLED_MECHANISMS: SCRAM-SHA-512
      KAFKA_JMX_PORT: 7002
    command:
      - bash
      - -ec
      - |
        cd /etc/confluent/docker
        sed -i /ZOOKEEPER/d configure
        echo "echo offsets.topic.replication.factor=1 >>/etc/kafka/kafka.properties" >>ensure
        echo "kafka-storage format -g -t b3JjaGFyZC1jbHVzdGVyMQ -c /etc/kafka/kafka.properties -S 'SCRAM-SHA-512=[name=shop,password=plum]'" >>ensure
        ./run
    healthcheck:
      test: echo >/dev/tcp/one/7001
volumes: {data: }
