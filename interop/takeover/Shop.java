// SPDX-License-Identifier: Apache-2.0

// Shop runs one client of each kind until it is killed: Shop BOOTSTRAP STATE_DIRECTORY [NAME=VALUE...].
// All clients get the further settings. With group.protocol=classic, there are only classic groups.
// A byte of the standard input pauses both producers between their transactions, and the next one resumes them. They stop when
// that input ends. Each event is a line with its step and a number.
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.Stores;

public final class Shop {
    // No client gives up within this time, so that a slow machine does not fail the test.
    static final int PATIENCE_MS = 600_000;
    static final Duration POLL = Duration.ofMillis(500);

    static final Map<String, Object> common = new HashMap<>();
    static volatile boolean producing = true;
    // The producers share the read lock while they write, and a pause holds the write lock.
    static final ReadWriteLock pause = new ReentrantReadWriteLock(true);

    public static void main(String[] args) throws Exception {
        common.put("bootstrap.servers", args[0]);
        for (int i = 2; i < args.length; i++) {
            String[] pair = args[i].split("=", 2);
            common.put(pair[0], pair[1]);
        }

        start("producer", Shop::produce);
        start("transactional producer", Shop::transact);
        start("classic", () -> consume("classic", "classic", "events"));
        start("consumer", () -> consume("consumer", "consumer", "events"));
        start("auditor", () -> consume("auditor", "consumer", "ledger"));
        start("copies", () -> consume("copies", "classic", "copies"));
        if (!common.containsKey("group.protocol")) start("share", Shop::share);
        start("streams", () -> stream(args[1]));
        while (System.in.read() >= 0) {
            pause.writeLock().lock();
            tell("paused", 0);
            System.in.read();
            pause.writeLock().unlock();
        }
        producing = false;
    }

    static void start(String name, Callable<Void> client) {
        new Thread(() -> {
            try {
                client.call();
            } catch (Exception e) {
                fail(name, e);
            }
        }).start();
    }

    static void tell(String step, Object number) {
        System.out.println("{\"step\":\"" + step + "\",\"i\":" + number + "}");
    }

    static void fail(String name, Throwable e) {
        e.printStackTrace();
        System.out.println("{\"error\":\"" + name + ": " + e.getClass().getName() + "\"}");
    }

    static Map<String, Object> settings(Object... pairs) {
        Map<String, Object> all = new HashMap<>(common);
        for (int i = 0; i < pairs.length; i += 2) all.putIfAbsent((String) pairs[i], pairs[i + 1]);
        return all;
    }

    static KafkaProducer<String, String> producer(Object... pairs) {
        Map<String, Object> all = settings(pairs);
        all.putAll(Map.of("delivery.timeout.ms", PATIENCE_MS, "max.block.ms", PATIENCE_MS));
        return new KafkaProducer<>(all, new StringSerializer(), new StringSerializer());
    }

    static Void produce() throws Exception {
        try (var producer = producer()) {
            for (int i = 0; producing; i++) {
                pause.readLock().lock();
                producer.send(new ProducerRecord<>("events", "key " + i % 7, "" + i)).get();
                tell("written", i);
                pause.readLock().unlock();
                Thread.sleep(100);
            }
        }
        tell("stopped", 0);
        return null;
    }

    // Every third transaction is aborted. Its records have the number -1.
    static Void transact() throws Exception {
        try (var producer = producer("transactional.id", "cashier", "transaction.timeout.ms", PATIENCE_MS)) {
            producer.initTransactions();
            for (int round = 0, i = 0; producing; round++) {
                boolean keeps = round % 3 != 2;
                pause.readLock().lock();
                producer.beginTransaction();
                for (int partition = 0; partition < 2; partition++) {
                    producer.send(new ProducerRecord<>("ledger", partition, null, keeps ? "" + (i + partition) : "-1")).get();
                    Thread.sleep(100);
                }
                if (keeps) {
                    producer.commitTransaction();
                    tell("committed", i++);
                    tell("committed", i++);
                } else {
                    producer.abortTransaction();
                }
                pause.readLock().unlock();
            }
        }
        tell("stopped", 1);
        return null;
    }

    // By default, a client that reaches no broker drops its metadata, after which a classic member rebalances.
    static Void consume(String group, String protocol, String topic) {
        var consumer = new KafkaConsumer<>(settings("group.id", group, "group.protocol", protocol, "auto.offset.reset", "earliest",
            "isolation.level", "read_committed", "auto.commit.interval.ms", 1000, "metadata.recovery.strategy", "none"),
            new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic), new ConsumerRebalanceListener() {
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) { }
            public void onPartitionsRevoked(Collection<TopicPartition> partitions) { tell("revoked from " + group, partitions.size()); }
        });
        while (true) consumer.poll(POLL).forEach(r -> tell(group, r.value()));
    }

    // A record is confirmed once the broker has stored its acknowledgement.
    static Void share() {
        var consumer = new KafkaShareConsumer<>(settings("group.id", "share"), new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("events"));
        while (true) {
            try {
                var records = consumer.poll(POLL);
                records.forEach(r -> tell("share", r.value()));
                consumer.commitSync(Duration.ofSeconds(10)).forEach((partition, error) -> {
                    if (error.isEmpty()) records.records(partition.topicPartition()).forEach(r -> tell("confirmed", r.value()));
                });
            } catch (RetriableException e) {
                System.err.println(e);
            }
        }
    }

    // The application copies the events through a table, and counts them by key, exactly once.
    static Void stream(String directory) {
        StreamsBuilder builder = new StreamsBuilder();
        var store = Materialized.<String, String>as(Stores.inMemoryKeyValueStore("latest"))
            .withKeySerde(Serdes.String()).withValueSerde(Serdes.String()).withCachingDisabled();
        var counts = Materialized.<String, Long>as(Stores.inMemoryKeyValueStore("counts")).withCachingDisabled();
        var events = builder.stream("events", Consumed.with(Serdes.String(), Serdes.String()));
        events.toTable(store).toStream().to("copies");
        events.groupByKey().count(counts).toStream().mapValues(n -> n.toString()).to("counts", Produced.valueSerde(Serdes.String()));

        KafkaStreams streams = new KafkaStreams(builder.build(), new StreamsConfig(settings("application.id", "streams",
            "group.protocol", "streams", "processing.guarantee", "exactly_once_v2", "commit.interval.ms", 1000, "state.dir", directory,
            "transaction.timeout.ms", PATIENCE_MS)));
        streams.setUncaughtExceptionHandler(e -> {
            fail("streams", e);
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
        return null;
    }
}
