// SPDX-License-Identifier: Apache-2.0

import gregor.kafka.Gregor;
import gregor.kafka.NewRecord;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Runs the steps of features.py with the package for tests, and with Kafka's clients. */
record Steps(Gregor gregor, KafkaProducer<String, String> producer, KafkaConsumer<String, String> consumer) {
    private static final String VALUE = "x".repeat(100);

    public static void main(String[] args) {
        try (Gregor gregor = Gregor.start()) {
            Map<String, Object> settings = Map.of("bootstrap.servers", gregor.bootstrapServers());
            Steps steps = new Steps(gregor, new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer()),
                    new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer()));
            System.out.println(gregor.pid());
            for (Scanner in = new Scanner(System.in); in.hasNext(); System.out.println()) {
                steps.run(in.next(), in.next(), in.nextInt());
            }
        }
    }

    private void run(String step, String topic, int count) {
        switch (step) {
            case "create" -> {
                gregor.createTopic(topic, 1);
                producer.partitionsFor(topic);
                consumer.partitionsFor(topic);
            }
            case "produce" -> repeat(count, () -> gregor.produce(topic, VALUE));
            case "client-produce" -> repeat(count, () -> send(topic, 1));
            case "produce-many" -> gregor.produce(topic, Stream.generate(() -> NewRecord.of(VALUE)).limit(count).toArray(NewRecord[]::new));
            case "client-produce-many" -> send(topic, count);
            case "records" -> {
                if (gregor.records(topic).stream().filter(record -> record.text().equals(VALUE)).count() != count) {
                    throw new IllegalStateException("records are missing");
                }
            }
            case "client-records" -> {
                consumer.assign(List.of(new TopicPartition(topic, 0)));
                consumer.seek(new TopicPartition(topic, 0), 0);
                for (int received = 0; received < count; ) {
                    for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1))) {
                        if (!record.value().equals(VALUE)) {
                            throw new IllegalStateException("a record has another value");
                        }
                        received++;
                    }
                }
            }
            default -> throw new IllegalArgumentException(step);
        }
    }

    private void send(String topic, int count) {
        repeat(count, () -> producer.send(new ProducerRecord<>(topic, VALUE)));
        producer.flush();
    }

    private static void repeat(int count, Runnable action) {
        for (int i = 0; i < count; i++) {
            action.run();
        }
    }
}
