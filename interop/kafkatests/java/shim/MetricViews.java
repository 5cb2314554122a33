// SPDX-License-Identifier: Apache-2.0

package gregor;

import com.yammer.metrics.core.*;
import java.io.*;
import java.net.URL;
import java.util.*;
import java.util.regex.*;
import java.util.stream.Stream;
import org.apache.kafka.common.metrics.Measurable;
import org.apache.kafka.common.metrics.MetricConfig;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.utils.internals.Sanitizer;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;

/** Gives tests the metrics of logins and quotas, which it reads from Gregor's page for Prometheus. */
public final class MetricViews {
    private record Sample(String name, Map<String, String> labels, double value) { }

    private static final String SOCKET_SERVER = "kafka_server_socket_server_metrics_";
    private static final Pattern LINE = Pattern.compile("(kafka_server_\\w+)(?:\\{(.*)})? (\\S+)");
    private static final Pattern LABEL = Pattern.compile("(\\w+)=\"([^\"]*)\"");

    /** Returns the metrics that the node has now. The values of throttling are read again at each use. */
    public static Metrics metrics(Node node) {
        if (!node.job.options.contains("metrics")) throw node.job.needs("the server's metrics");

        Metrics metrics = new Metrics();
        for (Sample sample : scrape(node).toList()) {
            Map<String, String> labels = sample.labels();
            if (sample.name().startsWith(SOCKET_SERVER)) {
                String name = sample.name().substring(SOCKET_SERVER.length()).replace('_', '-');
                add(metrics, name, "socket-server-metrics", labels, (config, now) -> sample.value());
            }
            switch (sample.name()) {
                case "kafka_server_produce_byte_rate" -> addThrottleTime(metrics, node, "Produce", labels);
                case "kafka_server_fetch_byte_rate" -> addThrottleTime(metrics, node, "Fetch", labels);
                case "kafka_server_request_request_time" -> addThrottleTime(metrics, node, "Request", labels);
                case "kafka_server_request_exempt_request_time" ->
                    add(metrics, "exempt-request-time", "Request", Map.of(), (config, now) -> sample.value());
                default -> { }
            }
        }
        return metrics;
    }

    /** For a client that was not throttled, Gregor leaves the series out, and Kafka has the value NaN. */
    private static void addThrottleTime(Metrics metrics, Node node, String group, Map<String, String> labels) {
        String series = "kafka_server_" + group.toLowerCase() + "_throttle_time";
        String user = Sanitizer.sanitize(labels.getOrDefault("user", "")); // Kafka's tag is URL-encoded.
        Map<String, String> tags = Map.of("user", user, "client-id", labels.getOrDefault("client_id", ""));
        add(metrics, "throttle-time", group, tags, new Measurable() {
            private long nextRead; // Tests use this metric in a loop without a pause.
            private double value;

            @Override
            public double measure(MetricConfig config, long now) {
                if (now < nextRead) return value;
                value = scrape(node).filter(s -> s.name().equals(series) && s.labels().equals(labels))
                    .mapToDouble(Sample::value).findFirst().orElse(Double.NaN);
                nextRead = System.currentTimeMillis() + 500;
                return value;
            }
        });
    }

    private static void add(Metrics metrics, String name, String group, Map<String, String> tags, Measurable value) {
        metrics.addMetric(metrics.metricName(name, group, tags), value);
    }

    /** Registers the metrics that all brokers of a JVM share in Kafka. The harness clears them after each test. */
    static void register(Node node) {
        MetricsRegistry registry = KafkaYammerMetrics.defaultRegistry();
        registry.newGauge(new MetricName("kafka.network", "SocketServer", "ExpiredConnectionsKilledCount"), new Gauge<Double>() {
            @Override
            public Double value() { return total(node.job, SOCKET_SERVER + "expired_connections_killed_count"); }
        });
        registerThrottleTime(node.job, "Produce", "kafka_server_produce_throttle_time");
        registerThrottleTime(node.job, "FetchConsumer", "kafka_server_fetch_throttle_time");
    }

    /** Gregor reports throttling by client, not by type of request. Tests only ask whether the maximum is above zero. */
    private static void registerThrottleTime(Job job, String request, String series) {
        String bean = "kafka.network:type=RequestMetrics,name=ThrottleTimeMs,request=" + request;
        Histogram histogram = View.of(job.nodes.get(0), Histogram.class, (method, args) -> switch (method) {
            case "max" -> total(job, series);
            case "processWith" -> "ignored"; // This call would publish the metric by JMX.
            default -> null;
        });
        try {
            var add = MetricsRegistry.class.getDeclaredMethod("getOrAdd", MetricName.class, Metric.class);
            add.setAccessible(true);
            MetricName name = new MetricName("kafka.network", "RequestMetrics", request, null, bean);
            add.invoke(KafkaYammerMetrics.defaultRegistry(), name, histogram);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    private static double total(Job job, String series) {
        return job.nodes.stream().filter(Node::brokerRuns).flatMap(MetricViews::scrape).filter(s -> s.name().equals(series))
            .mapToDouble(Sample::value).sum();
    }

    private static Stream<Sample> scrape(Node node) {
        try (InputStream page = new URL("http://127.0.0.1:" + node.ports.get(NodeSettings.METRICS) + "/metrics").openStream()) {
            return new String(page.readAllBytes()).lines().filter(line -> line.matches("kafka_server_(socket|produce|fetch|request).*"))
                .map(LINE::matcher).filter(Matcher::matches).map(MetricViews::sample);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Sample sample(Matcher line) {
        Map<String, String> labels = new HashMap<>();
        LABEL.matcher(Objects.requireNonNullElse(line.group(2), "")).results().forEach(label -> labels.put(label.group(1), label.group(2)));
        return new Sample(line.group(1), labels, Double.parseDouble(line.group(3)));
    }
}
