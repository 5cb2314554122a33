// SPDX-License-Identifier: Apache-2.0

import java.time.Duration;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.kstream.*;

// Backlog counts and joins records behind a repartition, exactly once. A value is L or R, followed by the record's time.
// The key of a result is its kind, a time and the record's key. "all" counts by minute with a grace period of a day, so that
// the order does not matter; "timely" does so with ten seconds; "pairs" is 1 for each L with an R within a second.
//   in= out= pause= (milliseconds for each record) and the arguments of StreamsProgram
public final class Backlog {
    public static void main(String[] args) throws Exception {
        var p = new StreamsProgram(args);
        p.config.put("processing.guarantee", "exactly_once_v2");
        if (p.args.get("protocol").equals("classic")) p.config.put("session.timeout.ms", 6000); // the next turn may have to wait for it
        String out = p.args.get("out");
        long pause = Long.parseLong(p.args.get("pause"));
        if (pause > 0) p.config.put("max.poll.records", 100); // It would otherwise commit too rarely.
        KStream<String, String> in = p.builder.<String, String>stream(p.args.get("in")).repartition(Repartitioned.as("by-key"))
            .peek((k, v) -> java.util.concurrent.locks.LockSupport.parkNanos(pause * 1_000_000));
        count("all", in, Duration.ofDays(1)).to(out);
        count("timely", in, Duration.ofSeconds(10)).to(out);
        Predicate<String, String> isLeft = (k, v) -> v.startsWith("L");
        JoinWindows near = JoinWindows.ofTimeDifferenceAndGrace(Duration.ofSeconds(1), Duration.ofSeconds(10));
        in.filter(isLeft).join(in.filterNot(isLeft), (l, r) -> l.substring(1), near, StreamJoined.<String, String, String>as("pairs"))
            .map((key, at) -> KeyValue.pair("pairs " + at + " " + key, "1")).to(out);
        p.run();
    }

    static KStream<String, String> count(String store, KStream<String, String> in, Duration grace) {
        return in.groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofMinutes(1), grace)).count(Materialized.as(store))
            .toStream().map((w, n) -> KeyValue.pair(store + " " + w.window().start() + " " + w.key(), n.toString()));
    }
}
