// SPDX-License-Identifier: Apache-2.0

import java.time.Duration;
import java.util.*;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

// Tuned has further verbs for interop/java/Client.java, with the same arguments and lines. Each verb ends with a line
// {"figure":X}, which has the milliseconds of its measured part, or a count. A verb that writes sends the records 0 to n-1.
public final class Tuned {
    static final Duration POLL = Duration.ofMillis(100);

    interface Step { void run(int i) throws Exception; }

    final String topic = Client.arg("topic", ""), group = Client.arg("group", "");
    final int n = Client.num("n", 1);
    final TopicPartition first = new TopicPartition(topic, 0);
    int received, fullPolls;

    public static void main(String[] args) throws Exception {
        Client.a.clear();
        Arrays.stream(args).skip(1).map(word -> word.split("=", 2)).forEach(pair -> Client.a.put(pair[0], pair[1]));
        Client.out("{\"figure\":" + new Tuned().run(args[0]) + "}");
    }

    double run(String verb) throws Exception {
        if (verb.startsWith("share-")) return share(verb);
        if (verb.startsWith("write-")) return write(verb);
        if (verb.startsWith("admin-")) return administer(verb);
        return read(verb);
    }

    static double timed(int times, Step step) throws Exception {
        long began = System.nanoTime();
        for (int i = 0; i < times; i++) step.run(i);
        return (System.nanoTime() - began) / 1e6;
    }

    static void expect(Object got, Object want) {
        if (!got.equals(want)) throw new IllegalStateException("got " + got + ", want " + want);
    }

    static void ready() { Client.out("{\"ready\":true}"); }

    // take polls until at least so many further records have arrived, and prints them.
    void take(Supplier<ConsumerRecords<byte[], byte[]>> poll, int count) {
        for (int end = received + count; received < end; ) show(poll.get());
    }

    void show(ConsumerRecords<byte[], byte[]> records) {
        records.forEach(Client::print);
        received += records.count();
        if (!records.isEmpty()) fullPolls++;
    }

    double read(String verb) throws Exception {
        Map<String, Object> settings = Client.base();
        settings.putAll(Map.of("group.id", group, "enable.auto.commit", false, "auto.offset.reset", "earliest"));
        settings.put("isolation.level", Client.arg("isolation", "read_uncommitted"));
        var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        try {
            Supplier<ConsumerRecords<byte[], byte[]>> poll = () -> consumer.poll(POLL);
            if (verb.equals("join")) return timed(1, i -> { consumer.subscribe(List.of(topic)); take(poll, n); });
            if (verb.equals("join-pattern")) return timed(1, i -> { consumer.subscribe(new SubscriptionPattern(topic)); take(poll, n); });

            var all = consumer.partitionsFor(topic).stream().map(p -> new TopicPartition(topic, p.partition())).toList();
            consumer.assign(all);
            take(poll, 1);
            ready();
            switch (verb) {
                case "fetches":
                    double before = fetches(consumer);
                    for (long end = System.nanoTime() + 1_000_000_000; received < n || System.nanoTime() < end; ) show(poll.get());
                    return fetches(consumer) - before;
                case "seek":
                    var random = new Random(1);
                    return timed(n, i -> {
                        long offset = random.nextInt(1000);
                        Client.out("{\"step\":\"seek\",\"o\":" + offset + "}");
                        consumer.seek(first, offset);
                        take(poll, 1);
                    });
                case "pause":
                    return timed(n, i -> { consumer.pause(all); show(consumer.poll(Duration.ZERO)); consumer.resume(all); take(poll, 1); });
                case "commit":
                    consumer.commitSync();
                    double millis = timed(n, i -> { show(consumer.poll(Duration.ofMillis(1))); consumer.commitSync(); });
                    expect(consumer.committed(Set.of(first)).get(first).offset(), (long) received);
                    return millis;
                case "ends":
                    long total = Client.num("total", 0);
                    return timed(n, i -> expect(consumer.endOffsets(all).values().stream().mapToLong(end -> end).sum(), total));
                case "ends-one-by-one":
                    double asking = timed(100, i -> consumer.endOffsets(List.of(all.get(i % all.size()))));
                    take(poll, n - received);
                    return asking;
                case "times":
                    var times = all.stream().collect(Collectors.toMap(p -> p, p -> 1L));
                    return timed(n, i -> consumer.offsetsForTimes(times).values().forEach(found -> expect(found.offset(), 0L)));
                case "close":
                    show(poll.get());
                    return timed(1, i -> consumer.close());
                default:
                    throw new IllegalArgumentException(verb);
            }
        } finally {
            consumer.close(CloseOptions.timeout(Duration.ZERO));
        }
    }

    static double fetches(KafkaConsumer<?, ?> consumer) {
        var total = consumer.metrics().values().stream().filter(m -> m.metricName().name().equals("fetch-total")).findAny();
        return (double) total.orElseThrow().metricValue();
    }

    double share(String verb) throws Exception {
        try (Admin admin = admin()) {
            var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), List.of(earliest))).all().get();
        }

        Map<String, Object> settings = Client.base();
        settings.put("group.id", group);
        try (var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            Supplier<ConsumerRecords<byte[], byte[]>> poll = () -> {
                var records = consumer.poll(POLL);
                if (!records.isEmpty() && Client.yes("commits")) consumer.commitSync();
                return records;
            };
            switch (verb) {
                case "share-consume":
                    ready();
                    return timed(1, i -> take(poll, n));
                case "share-polls":
                    take(poll, 1);
                    ready();
                    while (received < n) {
                        take(poll, 1);
                        Thread.sleep(Client.num("work", 0));
                    }
                    return fullPolls;
                case "share-release":
                    Step release = i -> {
                        ConsumerRecords<byte[], byte[]> records;
                        do records = poll.get(); while (records.isEmpty());
                        Client.out("{\"step\":\"seek\",\"o\":0}");
                        show(records);
                        records.forEach(record -> consumer.acknowledge(record, AcknowledgeType.RELEASE));
                    };
                    release.run(0);
                    return timed(n, release);
                default:
                    throw new IllegalArgumentException(verb);
            }
        }
    }

    static Admin admin() { return Admin.create(Map.of("bootstrap.servers", Client.arg("bootstrap", ""))); }

    static KafkaProducer<byte[], byte[]> producer(Map<String, Object> further) {
        Map<String, Object> settings = Client.base();
        settings.putIfAbsent("linger.ms", 0);
        settings.put("acks", Client.arg("acks", "all"));
        settings.putAll(further);
        return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
    }

    ProducerRecord<byte[], byte[]> record(int i) {
        return new ProducerRecord<>(topic, i % Client.num("partitions", 1), null, Client.payload(i, Client.num("size", 100)));
    }

    double write(String verb) throws Exception {
        Map<String, Object> transactional = Map.of("transactional.id", group);
        switch (verb) {
            case "write-each":
                try (var producer = producer(Map.of())) {
                    producer.send(record(0)).get();
                    return timed(n - 1, i -> producer.send(record(i + 1)).get());
                }
            case "write-and-close":
                return timed(n, i -> { try (var producer = producer(Map.of())) { producer.send(record(i)).get(); } });
            case "write-new-topic":
                try (Admin admin = admin(); var producer = producer(Map.of())) {
                    return timed(1, once -> {
                        admin.createTopics(List.of(new NewTopic(topic, Optional.of(Client.num("partitions", 1)), Optional.empty()))).all().get();
                        for (int i = 0; i < n; i++) producer.send(record(i));
                        producer.flush();
                    });
                }
            case "write-transactions":
                try (var producer = producer(transactional)) {
                    producer.initTransactions();
                    return timed(n / Client.num("partitions", 1), i -> transact(producer, i));
                }
            case "write-after-fencing":
                return timed(n, i -> {
                    try (var predecessor = producer(transactional); var producer = producer(transactional)) {
                        predecessor.initTransactions();
                        predecessor.beginTransaction();
                        predecessor.send(record(i)).get();
                        producer.initTransactions();
                        transact(producer, i);
                        predecessor.close(Duration.ZERO);
                    }
                });
            default:
                throw new IllegalArgumentException(verb);
        }
    }

    // transact commits a record in each partition. With aborts=1, it first aborts the same records.
    void transact(KafkaProducer<byte[], byte[]> producer, int number) {
        int partitions = Client.num("partitions", 1);
        Runnable send = () -> {
            producer.beginTransaction();
            for (int p = 0; p < partitions; p++) producer.send(record(number * partitions + p));
            producer.flush();
        };
        if (Client.yes("aborts")) {
            send.run();
            producer.abortTransaction();
        }

        send.run();
        if (Client.yes("offsets")) {
            producer.sendOffsetsToTransaction(Map.of(first, new OffsetAndMetadata(number)), simpleMember());
        }
        producer.commitTransaction();
    }

    @SuppressWarnings("removal") // The alternative is a consumer that exists only to return this value.
    ConsumerGroupMetadata simpleMember() { return new ConsumerGroupMetadata(group); }

    double administer(String verb) throws Exception {
        try (Admin admin = admin()) {
            admin.describeCluster().nodes().get();
            return timed(n, i -> {
                String name = group + "-" + i;
                switch (verb) {
                    case "admin-topics" -> {
                        var names = IntStream.range(0, Client.num("together", 1)).mapToObj(k -> name + "-" + k).toList();
                        var created = admin.createTopics(names.stream().map(t -> new NewTopic(t, Optional.of(2), Optional.empty())).toList());
                        for (String t : names) expect(created.numPartitions(t).get(), 2);
                        admin.deleteTopics(names).all().get();
                    }
                    case "admin-groups" -> {
                        admin.alterConsumerGroupOffsets(name, Map.of(first, new OffsetAndMetadata(i))).all().get();
                        expect(admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get().get(first).offset(), (long) i);
                        admin.deleteConsumerGroups(List.of(name)).all().get();
                    }
                    default -> throw new IllegalArgumentException(verb);
                }
            });
        }
    }
}
