// SPDX-License-Identifier: Apache-2.0

import java.io.*;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.serialization.*;

// Faults does the jobs that clients/injected_faults_test.go describes.
public final class Faults {
    private static final Duration POLL = Duration.ofMillis(50);
    private static final TopicPartition ORDERS = new TopicPartition("orders", 0);

    public static void main(String[] args) throws IOException {
        var in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            String error = "";
            try {
                run(line.split(" "));
            } catch (Exception e) {
                Throwable cause = e;
                while (cause.getCause() != null) cause = cause.getCause();
                error = cause.toString().replaceAll("[\"\\\\\\p{Cntrl}]", " ");
                // The message of an injected error need not be that of a real one.
                if (cause instanceof org.apache.kafka.common.KafkaException) error = cause.getClass().getSimpleName();
            }
            System.out.println("{\"error\":\"" + error + "\"}");
        }
    }

    private static void run(String[] words) throws ExecutionException, InterruptedException {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", words[1], "client.id", "shop", "enable.metrics.push", false));
        switch (words[0]) {
            case "produce" -> produce(config);
            case "transact" -> transact(config);
            case "consume" -> consume(config, "classic", 1);
            case "rejoin" -> consume(config, "classic", 2);
            case "consume-848" -> consume(config, "consumer", 1);
            case "share" -> share(config);
            case "parse" -> parse(Short.parseShort(words[1]), Short.parseShort(words[2]), Short.parseShort(words[3]), words[4]);
            default -> administer(config, words[0]);
        }
    }

    private static void produce(Map<String, Object> config) throws ExecutionException, InterruptedException {
        config.put("enable.idempotence", false);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("invoices", "invoice")).get();
        }
    }

    @SuppressWarnings("removal") // A group without members has no other source of its metadata.
    private static void transact(Map<String, Object> config) throws ExecutionException, InterruptedException {
        config.putAll(Map.of("transactional.id", "billing", "transaction.timeout.ms", 600_000));
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        try {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("invoices", "invoice")).get();
            producer.sendOffsetsToTransaction(Map.of(ORDERS, new OffsetAndMetadata(1)), new ConsumerGroupMetadata("billing"));
            producer.commitTransaction();
        } finally {
            producer.close(Duration.ZERO);
        }
    }

    private static void consume(Map<String, Object> config, String protocol, int assignments) {
        config.putAll(Map.of("group.id", "billing", "group.protocol", protocol, "auto.offset.reset", "none", "enable.auto.commit", false,
            "fetch.max.wait.ms", 50));
        if (protocol.equals("classic")) config.putAll(Map.of("session.timeout.ms", 600_000, "heartbeat.interval.ms", 100));
        var assigned = new AtomicInteger();
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"), new ConsumerRebalanceListener() {
                public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

                public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                    if (!partitions.isEmpty()) assigned.incrementAndGet();
                }
            });
            while (consumer.poll(POLL).isEmpty()) continue;
            consumer.commitSync(Map.of(ORDERS, new OffsetAndMetadata(1)));
            while (assigned.get() < assignments) consumer.poll(POLL);
        }
    }

    private static void share(Map<String, Object> config) {
        config.putAll(Map.of("group.id", "workers", "fetch.max.wait.ms", 50));
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (consumer.poll(POLL).isEmpty()) continue;
            for (var error : consumer.commitSync().values()) {
                if (error.isPresent()) throw error.get();
            }
        }
    }

    private static void administer(Map<String, Object> config, String job) throws ExecutionException, InterruptedException {
        try (Admin admin = Admin.create(config)) {
            switch (job) {
                case "offsets" -> admin.listOffsets(Map.of(ORDERS, OffsetSpec.latest())).all().get();
                case "describe" -> admin.describeTopics(List.of("orders")).allTopicNames().get();
                case "create" -> admin.createTopics(List.of(new NewTopic("refunds", 1, (short) 1))).all().get();
                default -> throw new IllegalArgumentException(job);
            }
        }
    }

    // parse fails unless Kafka's own classes can read a response, and find the error in it.
    private static void parse(short key, short version, short code, String body) {
        var bytes = new ByteBufferAccessor(ByteBuffer.wrap(Base64.getDecoder().decode(body)));
        AbstractResponse response = AbstractResponse.parseResponse(ApiKeys.forId(key), bytes, version);
        if (!response.errorCounts().containsKey(Errors.forCode(code))) throw new IllegalStateException("no error in " + response);
    }
}
