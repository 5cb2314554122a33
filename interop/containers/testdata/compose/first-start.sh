(kafka-topics.sh --bootstrap-server localhost:9092 --create --topic orders && touch /bitnami/kafka/created) &
