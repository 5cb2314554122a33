// SPDX-License-Identifier: Apache-2.0

package gregor;

import java.io.*;
import java.net.*;
import java.nio.file.Files;
import java.util.*;
import java.util.concurrent.*;
import kafka.server.*;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.test.PreboundSocketFactoryManager.NodePorts;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;

/** One process of Gregor in the place of a node of Kafka. The broker and the controller of a combined node are one process. */
public final class Node {
    private static final String PROGRAM = System.getProperty("gregor.program");
    private static final int START_SECONDS = 90;

    /** What a controller is formatted with. A node that is only a broker has none. */
    public BootstrapMetadata bootstrap;

    final SharedServer shared;
    final KafkaConfig config;
    final Job job = Job.CURRENT.get();
    final Map<String, Integer> ports;

    private final List<ServerSocket> relays = new ArrayList<>();
    private final File log;
    private volatile Process process;
    private volatile boolean brokerStopped; // The test has stopped the broker of a combined node, and the controller goes on.
    private int logLinesChecked;

    private Node(SharedServer shared) {
        this.shared = shared;
        config = shared.brokerConfig();
        ports = shared.socketFactory() instanceof NodePorts chosen ? chosen.ports : new ConcurrentHashMap<>();
        log = new File(job.dir, shared.clusterId() + "-" + config.nodeId() + ".log");
        useReleasedVersions();
    }

    public static Node of(SharedServer shared) {
        List<Node> nodes = Job.CURRENT.get().nodes;
        for (Node node : nodes) {
            if (node.shared == shared) return node;
        }
        Node node = new Node(shared);
        nodes.add(node);
        return node;
    }

    /** Tests choose the versions of their requests by this field. */
    private void useReleasedVersions() {
        try {
            var unstable = KafkaConfig.class.getDeclaredField("unstableApiVersionsEnabled");
            unstable.setAccessible(true);
            unstable.set(config, false);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    public boolean brokerRuns() { return has("broker") && runs() && !brokerStopped; }
    public int controllerPort() { return port(config.controllerListenerNames().get(0)); }
    public int port(String listener) { return ports.getOrDefault(listener.toUpperCase(), -1); }

    boolean runs() { return process != null && process.isAlive(); }
    boolean has(String role) { return NodeSettings.text(config.originals().get("process.roles")).contains(role); }
    boolean authorizes() { return !NodeSettings.text(config.originals().get("authorizer.class.name")).isEmpty(); }

    /** Returns this node if it is a broker, and otherwise a broker of its cluster. */
    Node anyBroker() {
        if (has("broker") && !brokerStopped) return this;
        return job.nodes.stream().filter(n -> n.shared.clusterId().equals(shared.clusterId()) && n.brokerRuns())
            .findFirst().orElseThrow(() -> job.needs("the state of a controller without brokers"));
    }

    /** Sends a request to this broker, with all permissions. */
    <T extends ApiMessage> T call(ApiMessage request) {
        boolean secured = port(NodeSettings.OWN_LISTENER) > 0;
        int port = port(secured ? NodeSettings.OWN_LISTENER : config.interBrokerListenerName().value());
        try (Socket socket = Wire.open(port, secured ? NodeSettings.OWN_USER : null)) {
            return Wire.call(socket, request);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public void startBroker() {
        synchronized (this) {
            if (brokerStopped) stop(false);
            brokerStopped = false;
            start();
        }
        MetadataRequestData request = new MetadataRequestData().setTopics(List.of());
        await(() -> this.<MetadataResponseData>call(request).brokers().find(config.nodeId()) != null);
        if (job.options.contains("metrics")) MetricViews.register(this);
    }

    public void startController() {
        start();
        await(() -> {
            Wire.open(controllerPort(), null).close();
            return true;
        });
    }

    /** A process cannot give up one of its roles, so a combined node starts again as a controller. */
    public synchronized void stopBroker(boolean kill) {
        if (!brokerRuns()) return;
        stop(kill);

        boolean clusterCloses = job.bodyDone || Thread.currentThread().getName().startsWith("kafka-cluster-test-kit");
        if (has("controller") && !clusterCloses) {
            brokerStopped = true;
            startController();
        }
    }

    public synchronized void stop(boolean kill) {
        relays.forEach(relay -> Utils.closeQuietly(relay, "relay"));
        relays.clear();
        if (!runs()) return;

        try {
            if (!kill && !job.bodyDone) {
                process.destroy();
                process.waitFor(40, TimeUnit.SECONDS);
            }
            process.destroyForcibly().waitFor();
        } catch (InterruptedException e) {
            process.destroyForcibly();
        }
    }

    /** The Scala harness leaves the metadata directories until the JVM ends, and they add up to gigabytes. */
    void remove() throws IOException {
        stop(true);
        Utils.delete(new File(config.metadataLogDir()));
    }

    /** Returns the first line of a crash that has happened since the last call, or null. */
    synchronized String takeCrash() {
        List<String> lines = logLines();
        int from = logLinesChecked;
        logLinesChecked = lines.size();
        return lines.stream().skip(from).filter(line -> line.startsWith("panic: ") || line.startsWith("fatal error: ")).findFirst()
            .map(line -> "node " + config.nodeId() + " crashed: " + line).orElse(null);
    }

    private synchronized void start() {
        if (runs()) return;
        try {
            String file = log.getPath().replaceAll("log$", "properties");
            Properties settings = new NodeSettings(this, has("broker") && !brokerStopped, relays).translate();
            try (OutputStream out = new FileOutputStream(file)) {
                settings.store(out, null);
            }

            List<String> format = Format.prepare(this, settings, file);
            if (!format.isEmpty() && spawn(format).waitFor() != 0) throw didNotStart("could not be formatted");
            process = spawn(List.of("server", "--config", file));
        } catch (IOException | InterruptedException | ReflectiveOperationException e) {
            throw didNotStart("could not be started: " + e);
        }
    }

    private Process spawn(List<String> args) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(PROGRAM).redirectErrorStream(true);
        builder.redirectOutput(ProcessBuilder.Redirect.appendTo(log)).command().addAll(args);
        String kerberos = System.getProperty("java.security.krb5.conf");
        if (kerberos != null) builder.environment().put("KRB5_CONFIG", kerberos);
        return builder.start();
    }

    private void await(Callable<Boolean> ready) {
        for (long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(START_SECONDS); System.nanoTime() < end; Utils.sleep(100)) {
            if (!runs()) throw didNotStart("ended while it started");
            try {
                if (ready.call()) return;
            } catch (Exception notYet) {
                // The port is not open yet.
            }
        }
        throw didNotStart("is not ready after " + START_SECONDS + " s");
    }

    private RuntimeException didNotStart(String what) {
        List<String> lines = logLines();
        String last = String.join(" ", lines.subList(Math.max(0, lines.size() - 2), lines.size()));
        return job.didNotStart("node " + config.nodeId() + " " + what + ": " + last);
    }

    private List<String> logLines() {
        try {
            return log.exists() ? new String(Files.readAllBytes(log.toPath())).lines().toList() : List.of();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
