// SPDX-License-Identifier: Apache-2.0
package gregor.kafka.spring;

import gregor.kafka.Gregor;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.UnaryOperator;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartition;
import org.springframework.kafka.test.EmbeddedKafkaBroker;

/** Offers a running {@link Gregor} through Spring's interface, which existing tests and {@code KafkaTestUtils} use. */
final class GregorKafkaBroker implements EmbeddedKafkaBroker {
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(100);
    private static final int MAX_POLLS = 600;
    /** No fault hits a client with this id, so the faults are left to the application. */
    private static final String CLIENT_ID = "gregor-test-broker";

    private final EmbeddedGregor annotation;
    private final Gregor gregor;
    private final Set<String> topics = ConcurrentHashMap.newKeySet();
    private volatile int adminTimeoutSeconds;

    /** Starts the brokers, creates the annotation's topics, and sets {@link #addressProperties} as system properties, as Spring does. */
    GregorKafkaBroker(EmbeddedGregor annotation, UnaryOperator<String> placeholders) {
        this.annotation = annotation;
        adminTimeoutSeconds = annotation.adminTimeout();
        gregor = BrokerSettings.options(annotation, placeholders).start();
        try {
            addTopics(Arrays.stream(annotation.topics()).map(placeholders).toArray(String[]::new));
        } catch (RuntimeException e) {
            gregor.close();
            throw e;
        }
        System.getProperties().putAll(addressProperties());
    }

    Gregor gregor() {
        return gregor;
    }

    Map<String, String> addressProperties() {
        Map<String, String> properties = new HashMap<>();
        properties.put(SPRING_EMBEDDED_KAFKA_BROKERS, getBrokersAsString());
        String name = annotation.bootstrapServersProperty();
        properties.put(name.isBlank() ? "spring.kafka.bootstrap-servers" : name, getBrokersAsString());
        return properties;
    }

    @Override
    public void destroy() {
        gregor.close();
    }

    @Override
    public String getBrokersAsString() {
        return gregor.bootstrapServers();
    }

    @Override
    public int getPartitionsPerTopic() {
        return annotation.partitions();
    }

    @Override
    public Set<String> getTopics() {
        return new HashSet<>(topics);
    }

    @Override
    public EmbeddedKafkaBroker kafkaPorts(int... ports) {
        throw alreadyRunning("ports");
    }

    @Override
    public EmbeddedKafkaBroker brokerProperties(Map<String, String> properties) {
        throw alreadyRunning("brokerProperties");
    }

    @Override
    public EmbeddedKafkaBroker brokerListProperty(String name) {
        throw alreadyRunning("bootstrapServersProperty");
    }

    @Override
    public EmbeddedKafkaBroker adminTimeout(int seconds) {
        adminTimeoutSeconds = seconds;
        return this;
    }

    @Override
    public void addTopics(String... names) {
        addTopics(withDefaults(names));
    }

    @Override
    public void addTopics(NewTopic... newTopics) {
        addTopicsWithResults(newTopics).forEach((name, failure) -> {
            if (failure != null) {
                throw new KafkaException("cannot create the topic " + name + ": " + failure.getMessage(), failure);
            }
        });
    }

    @Override
    public Map<String, Exception> addTopicsWithResults(String... names) {
        return addTopicsWithResults(withDefaults(names));
    }

    /** Uses Kafka's own client, because a {@link NewTopic} can place its replicas, and callers expect Kafka's exceptions. */
    @Override
    public Map<String, Exception> addTopicsWithResults(NewTopic... newTopics) {
        Map<String, Exception> results = new HashMap<>();
        if (newTopics.length == 0) {
            return results;
        }
        CreateTopicsOptions options = new CreateTopicsOptions().timeoutMs(Math.multiplyExact(adminTimeoutSeconds, 1000));
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", getBrokersAsString(), "client.id", CLIENT_ID))) {
            admin.createTopics(List.of(newTopics), options).values().forEach((name, created) -> results.put(name, failureOf(created)));
        }
        // As in Spring, a topic that the application has created first can be consumed after this call too.
        topics.addAll(results.keySet());
        return results;
    }

    @Override
    public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer) {
        consumeFromAllEmbeddedTopics(consumer, false);
    }

    @Override
    public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd) {
        consumeFromEmbeddedTopics(consumer, seekToEnd, topics.toArray(String[]::new));
    }

    @Override
    public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, String topic) {
        consumeFromEmbeddedTopics(consumer, false, topic);
    }

    @Override
    public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, boolean seekToEnd, String topic) {
        consumeFromEmbeddedTopics(consumer, seekToEnd, topic);
    }

    @Override
    public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, String... names) {
        consumeFromEmbeddedTopics(consumer, false, names);
    }

    @Override
    public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd, String... names) {
        if (!topics.containsAll(List.of(names))) {
            throw new IllegalStateException("the embedded topics " + topics + " do not include all of " + List.of(names));
        }
        Collection<TopicPartition> partitions = subscribe(consumer, List.of(names));

        // The polls may have returned records already, so the consumer seeks in both cases.
        if (seekToEnd) {
            consumer.seekToEnd(partitions);
            partitions.forEach(consumer::position); // The consumer must look up the end before the test sends its next record.
        } else {
            consumer.seekToBeginning(partitions);
        }
    }

    /** Polls until the group has assigned partitions to the consumer, and returns them. The assignment can be empty. */
    private static Collection<TopicPartition> subscribe(Consumer<?, ?> consumer, List<String> names) {
        AtomicBoolean assigned = new AtomicBoolean();
        consumer.subscribe(names, new ConsumerRebalanceListener() {
            @Override
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                assigned.set(true);
            }

            @Override
            public void onPartitionsRevoked(Collection<TopicPartition> partitions) { }
        });
        for (int polls = 0; polls < MAX_POLLS; polls++) {
            consumer.poll(POLL_TIMEOUT);
            if (assigned.get()) {
                return consumer.assignment();
            }
        }
        throw new IllegalStateException("the consumer got no assignment for " + names + " within a minute");
    }

    private NewTopic[] withDefaults(String[] names) {
        return Arrays.stream(names).distinct().map(name -> new NewTopic(name, annotation.partitions(), (short) annotation.count()))
                .toArray(NewTopic[]::new);
    }

    private static Exception failureOf(KafkaFuture<Void> result) {
        try {
            result.get();
            return null;
        } catch (ExecutionException e) {
            return e;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return e;
        }
    }

    private static IllegalStateException alreadyRunning(String attribute) {
        return new IllegalStateException("the broker is already running; use the attribute " + attribute + " of @EmbeddedGregor");
    }
}
