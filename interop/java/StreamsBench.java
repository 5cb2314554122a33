// SPDX-License-Identifier: Apache-2.0

import java.time.Duration;
import java.util.Locale;
import org.apache.kafka.streams.kstream.*;

// StreamsBench runs a workload of bench/streams. It prints "first" and "last" when it has seen so many records.
//   workload= in= out= first= last= and the arguments of StreamsProgram
public final class StreamsBench {
    static long seen;

    public static void main(String[] args) throws Exception {
        var p = new StreamsProgram(args);
        String workload = p.args.get("workload"), out = p.args.get("out");
        if (workload.equals("exactly-once")) p.config.put("processing.guarantee", "exactly_once_v2");
        p.config.put("statestore.cache.max.bytes", workload.equals("uncached") || workload.equals("merge-latency") ? 0 : 64 << 20); // the default of package streams
        long first = Long.parseLong(p.args.get("first")), last = Long.parseLong(p.args.get("last"));
        if (first == 0) System.out.println("first");
        KStream<String, String> source = p.builder.stream(p.args.get("in"));
        if (workload.startsWith("merge")) source = source.selectKey((k, v) -> k + "+").repartition(Repartitioned.as("regrouped"));
        TimeWindows lenient = TimeWindows.ofSizeAndGrace(Duration.ofMinutes(1), Duration.ofHours(1));
        var windowed = WindowedSerdes.timeWindowedSerdeFrom(String.class, 60_000);
        KStream<String, String> in = source.peek((k, v) -> {
            if (++seen == first) System.out.println("first");
            if (seen == last) System.out.println("last");
        });
        switch (workload) {
            case "map" -> in.mapValues(v -> v.toUpperCase(Locale.ROOT)).to(out);
            case "window" -> in.groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofMinutes(1), Duration.ofSeconds(10)))
                .count(Materialized.as("state")).toStream().to(out, Produced.keySerde(windowed));
            case "merge" -> in.groupByKey().windowedBy(lenient).count(Materialized.as("state")).toStream().to(out, Produced.keySerde(windowed));
            case "merge-latency" -> in.groupByKey().windowedBy(lenient).reduce((old, v) -> v, Materialized.as("state"))
                .toStream().to(out, Produced.keySerde(windowed));
            case "restore" -> in.toTable(Materialized.as("state")).toStream().to(out);
            default -> in.groupByKey().count(Materialized.as("state")).toStream().to(out);
        }
        p.run();
    }
}
