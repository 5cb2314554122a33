// SPDX-License-Identifier: Apache-2.0

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The application of the guide's examples. With FAULTY, it has two common faults: its producer is not idempotent, and its consumer
 * commits an order before it has written the invoice. After an error it starts again.
 */
final class Billing implements AutoCloseable {
    private static final boolean FAULTY = System.getenv("FAULTY") != null;

    private final Thread thread;
    private volatile boolean stopped;

    Billing(String servers) {
        thread = new Thread(() -> {
            while (!stopped) {
                try {
                    bill(servers);
                } catch (ExecutionException | InterruptedException e) {
                    System.err.println(e);
                }
            }
        });
        thread.start();
    }

    private void bill(String servers) throws ExecutionException, InterruptedException {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "enable.idempotence", !FAULTY,
                "group.id", "billing", "auto.offset.reset", "earliest", "enable.auto.commit", false, "max.poll.records", 1);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (!stopped) {
                for (var order : consumer.poll(Duration.ofMillis(50))) {
                    if (FAULTY) {
                        consumer.commitSync();
                    }
                    producer.send(new ProducerRecord<>("invoices", order.value())).get();
                    consumer.commitSync();
                }
            }
        }
    }

    /** Finishes the current order. */
    @Override
    public void close() throws InterruptedException {
        stopped = true;
        thread.join();
    }
}
