// SPDX-License-Identifier: Apache-2.0

// Prints what Kafka's own classes measure and how long a client must wait: kafka-4.4.txt.
//	java -cp "libs/*" Rates.java >kafka-4.4.txt
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.metrics.*;
import org.apache.kafka.common.metrics.stats.*;
import java.util.*;
import java.util.concurrent.TimeUnit;

public class Rates {
    static final class Clock implements org.apache.kafka.common.utils.Time {
        long now = 1_000_000_000L;
        public long milliseconds() { return now; }
        public long hiResClockMs() { return now; }
        public long nanoseconds() { return now * 1_000_000L; }
        public void sleep(long ms) { now += ms; }
        public void waitObject(Object o, java.util.function.Supplier<Boolean> c, long d) { }
        public org.apache.kafka.common.utils.Timer timer(long ms) { throw new UnsupportedOperationException(); }
    }

    public static void main(String[] a) {
        long[] seeds = {1, 2, 3, 4, 5};
        for (long seed : seeds) run(seed);
    }

    static void run(long seed) {
        Random random = new Random(seed);
        int samples = seed % 2 == 0 ? 11 : 3 + (int) seed;
        int size = seed % 3 == 0 ? 2 : 1;
        double limit = seed * 1000;
        Clock clock = new Clock();
        MetricConfig config = new MetricConfig().samples(samples).timeWindow(size, TimeUnit.SECONDS).quota(new Quota(limit, true));
        Metrics metrics = new Metrics(clock);
        Rate rate = new Rate();
        TokenBucket bucket = new TokenBucket();
        MetricName rateName = metrics.metricName("rate", "g"), bucketName = metrics.metricName("tokens", "g");
        Sensor rates = metrics.sensor("r"), buckets = metrics.sensor("b");
        rates.add(rateName, rate, config);
        buckets.add(bucketName, bucket, config);
        System.out.printf("window %d %d %s%n", samples, size, limit);
        for (int i = 0; i < 40; i++) {
            // Mostly short steps, now and then a pause that outlasts samples or the whole window.
            int kind = random.nextInt(12);
            clock.now += kind == 0 ? random.nextInt(samples * size * 1500) : kind < 4 ? size * 1000L : random.nextInt(900);
            double value = random.nextInt(10) == 0 ? limit * (5 + random.nextInt(30)) : random.nextInt((int) limit);
            long rateWait = 0, bucketWait = 0;
            try {
                rates.record(value, clock.now, true);
            } catch (QuotaViolationException e) {
                double over = (e.value() - e.bound()) / e.bound() * rate.windowSize(config, clock.now);
                rateWait = Math.round(over);
            }
            try {
                buckets.record(value, clock.now, true);
            } catch (QuotaViolationException e) {
                bucketWait = Math.round(-e.value() / e.bound() * 1000);
            }
            System.out.printf("%d %s %s %d %s %d%n", clock.now - 1_000_000_000L, value, rate.measure(config, clock.now), rateWait,
                bucket.measure(config, clock.now), bucketWait);
        }
        metrics.close();
    }
}
