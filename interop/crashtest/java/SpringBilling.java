// SPDX-License-Identifier: Apache-2.0

import java.util.Map;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.listener.MessageListener;

/** Copies orders to invoices with the defaults of Spring for Apache Kafka: SpringBilling send|join. */
public class SpringBilling {
    public static void main(String[] args) {
        boolean waits = args[0].equals("join");
        String address = System.getenv("SPRING_KAFKA_BOOTSTRAP_SERVERS");
        var producers = new DefaultKafkaProducerFactory<String, String>(Map.of(
                "bootstrap.servers", address, "key.serializer", StringSerializer.class, "value.serializer", StringSerializer.class));
        var consumers = new DefaultKafkaConsumerFactory<String, String>(Map.of(
                "bootstrap.servers", address, "group.id", "billing", "auto.offset.reset", "earliest",
                "key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class));

        var invoices = new KafkaTemplate<>(producers);
        MessageListener<String, String> bill = order -> {
            var result = invoices.send("invoices", order.key(), order.value());
            if (waits) {
                result.join();
            }
        };
        var settings = new ContainerProperties("orders");
        settings.setMessageListener(bill);

        var listener = new KafkaMessageListenerContainer<>(consumers, settings);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            listener.stop();
            producers.destroy();
        }));
        listener.start();
    }
}
