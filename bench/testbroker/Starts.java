// SPDX-License-Identifier: Apache-2.0

import gregor.kafka.Gregor;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.springframework.kafka.test.EmbeddedKafkaKraftBroker;

/**
 * Times each kind of broker from the call that starts it until it answers a request. The kinds take turns in each round. Those that
 * a JVM starts are started five times in a new JVM, whose first and last start count. The JVM's own start does not.
 */
class Starts {
    private static final String KAFKA = "Kafka as a process, with kafka-storage format";
    private static final byte[] API_VERSIONS = HexFormat.of().parseHex("0000000a00120000000000010000");

    private static Path folder;
    private static final Map<String, List<Double>> millis = new LinkedHashMap<>();

    public static void main(String[] arguments) throws Exception {
        folder = Path.of(arguments[0]);
        long begin = System.nanoTime();
        Gregor.start().close();
        System.out.printf("A user's very first start, which unpacks the program, took %.0f ms.%n%n", millisSince(begin));

        for (int round = 0; round < Integer.parseInt(arguments[1]); round++) {
            inNewJvm("Gregor, one node", "gregor", "1");
            inNewJvm("Gregor, three nodes", "gregor", "3");
            inNewJvm("@EmbeddedKafka", "spring", "embedded");
            startKafka();
        }

        System.out.println("| Broker | Median in ms | Range | Kafka's process takes |\n|---|--:|--:|--:|");
        millis.values().forEach(times -> times.sort(null));
        millis.forEach((name, times) -> System.out.printf("| %s | %.0f | %.0f to %.0f | %.1f times as long |%n",
                name, median(times), times.get(0), times.get(times.size() - 1), median(millis.get(KAFKA)) / median(times)));
    }

    private static void inNewJvm(String name, String jars, String kind) throws Exception {
        Path log = folder.resolve("log");
        Process jvm = java(jars, "Starts$InJvm", kind).redirectError(log.toFile()).start();
        List<Double> times = jvm.inputReader().lines().filter(line -> line.startsWith("took "))
                .map(line -> Double.valueOf(line.substring(5))).toList();
        if (jvm.waitFor() != 0) {
            throw new IOException(name + " has failed:\n" + Files.readString(log));
        }
        add(name + ", first in a JVM", times.get(0));
        add(name + ", fifth in a JVM", times.get(4));
    }

    private static void startKafka() throws Exception {
        Path data = Files.createTempDirectory(folder, "kafka");
        String address = freeAddress();
        String settings = Files.writeString(folder.resolve("server.properties"), """
                process.roles=broker,controller
                node.id=1
                listeners=PLAINTEXT://%s,CONTROLLER://%s
                controller.listener.names=CONTROLLER
                controller.quorum.voters=1@%2$s
                log.dirs=%s
                """.formatted(address, freeAddress(), data)).toString();

        long begin = System.nanoTime();
        if (java("kafka", "kafka.tools.StorageTool", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qk", "-c", settings).start().waitFor() != 0) {
            throw new IOException("kafka-storage format has failed");
        }
        long formatted = System.nanoTime();
        Process kafka = java("kafka", "kafka.Kafka", settings).start();
        try {
            while (!answers(address)) {
                if (!kafka.isAlive()) {
                    throw new IOException("Kafka has ended: " + new String(kafka.getErrorStream().readAllBytes()));
                }
                Thread.sleep(5);
            }
            add(KAFKA, millisSince(begin));
            add("Kafka as a process, already formatted", millisSince(formatted));
        } finally {
            kafka.destroyForcibly().waitFor();
        }
    }

    /** The flag shortens the start of Kafka. */
    private static ProcessBuilder java(String jars, String... arguments) {
        String classPath = folder.resolve("classes") + ":" + folder.resolve(jars) + "/*";
        List<String> command = new ArrayList<>(List.of("java", "-XX:TieredStopAtLevel=1", "-Djava.io.tmpdir=" + folder, "-cp", classPath));
        command.addAll(List.of(arguments));
        return new ProcessBuilder(command);
    }

    private static boolean answers(String address) {
        try (Socket socket = new Socket(address.split(":")[0], Integer.parseInt(address.split(":")[1]))) {
            socket.getOutputStream().write(API_VERSIONS);
            return socket.getInputStream().read() >= 0;
        } catch (IOException e) {
            return false;
        }
    }

    private static String freeAddress() throws IOException {
        try (ServerSocket socket = new ServerSocket(0)) {
            return "127.0.0.1:" + socket.getLocalPort();
        }
    }

    private static void add(String name, double time) {
        millis.computeIfAbsent(name, key -> new ArrayList<>()).add(time);
    }

    private static double median(List<Double> sorted) {
        return sorted.get(sorted.size() / 2);
    }

    private static double millisSince(long begin) {
        return (System.nanoTime() - begin) / 1e6;
    }

    /** Its argument is the number of Gregor's nodes, or "embedded" for the broker that the annotation starts. */
    static class InJvm {
        public static void main(String[] arguments) throws IOException {
            for (int i = 0; i < 5; i++) {
                long begin = System.nanoTime();
                if (arguments[0].equals("embedded")) {
                    var broker = new EmbeddedKafkaKraftBroker(1, 1);
                    broker.afterPropertiesSet();
                    report(broker.getBrokersAsString(), begin);
                    broker.destroy();
                } else {
                    try (Gregor gregor = Gregor.options().nodes(Integer.parseInt(arguments[0])).start()) {
                        report(gregor.brokers().get(0), begin);
                    }
                }
            }
            System.exit(0);
        }

        private static void report(String address, long begin) throws IOException {
            if (!answers(address)) {
                throw new IOException("the broker does not answer");
            }
            System.out.println("took " + millisSince(begin));
        }
    }
}
