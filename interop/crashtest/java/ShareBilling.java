// SPDX-License-Identifier: Apache-2.0

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Copies orders to invoices in a share group, where the next poll acknowledges the records: ShareBilling send|wait. */
public class ShareBilling {
    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> {
            failure.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        String address = System.getenv("KAFKA_BROKERS");
        var invoices = new KafkaProducer<>(Map.of("bootstrap.servers", address), new StringSerializer(), new StringSerializer());
        var orders = new KafkaShareConsumer<>(
                Map.of("bootstrap.servers", address, "group.id", "billing"), new StringDeserializer(), new StringDeserializer());

        orders.subscribe(List.of("orders"));
        while (true) {
            var results = new ArrayList<Future<?>>();
            for (var order : orders.poll(Duration.ofSeconds(1))) {
                results.add(invoices.send(new ProducerRecord<>("invoices", order.key(), order.value())));
            }
            for (var result : results) {
                if (args[0].equals("wait")) {
                    result.get();
                }
            }
        }
    }
}
