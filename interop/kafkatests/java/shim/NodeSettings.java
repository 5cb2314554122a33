// SPDX-License-Identifier: Apache-2.0

package gregor;

import java.io.IOException;
import java.net.*;
import java.nio.file.*;
import java.util.*;
import java.util.function.Supplier;
import java.util.stream.*;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.auth.*;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;

/** Turns the settings that a test has made for a node of Kafka into those of Gregor. What is not named here stays as it is. */
final class NodeSettings {
    /** A secured broker gets this further listener and super user, for the requests of the views. */
    static final String OWN_LISTENER = "SHIM", OWN_USER = "shim";

    /** The name under which Node.ports has the port of the metrics. */
    static final String METRICS = "metrics";

    private static final String BUILDER = "principal.builder.class";

    /** The principal builder of this test reads the certificate, as these rules do. */
    private static final String TLS_BUILDER = "kafka.api.SslEndToEndAuthorizationTest$TestPrincipalBuilder";
    private static final String TLS_BUILDER_RULES = "RULE:^O=A server,CN=.*$/server/,RULE:^O=A .*,CN=super-user$/server/,DEFAULT";

    /** This authorizer allows everything to the anonymous user, who is a super user wherever there is a relay. */
    private static final String SCRAM_AUTHORIZER = "kafka.server.AlterCredentialsTest$TestStandardAuthorizer";

    /** The principal builder of ControllerMutationQuotaTest changes to these users during a test. */
    private static final List<String> LATER_USERS = List.of("ThrottledPrincipal", "UnboundedPrincipal");

    private final Node node;
    private final KafkaConfig config;
    private final boolean isBroker;
    private final List<ServerSocket> relays;
    private final Properties settings = new Properties();
    private final Map<String, String> protocols = new TreeMap<>();
    private final List<String> listeners = new ArrayList<>(), advertised = new ArrayList<>();

    /** The relays that translate opens are added to the list. */
    NodeSettings(Node node, boolean isBroker, List<ServerSocket> relays) {
        this.node = node;
        this.isBroker = isBroker;
        this.relays = relays;
        config = node.config;
    }

    Properties translate() throws IOException, ReflectiveOperationException {
        config.originals().forEach((key, value) -> {
            if (value != null && !key.startsWith("unstable.")) settings.put(key, text(value));
        });
        config.effectiveListenerSecurityProtocolMap().forEach((listener, protocol) -> protocols.put(listener.value(), protocol.name));
        protocols.forEach((listener, protocol) -> {
            if (protocol.startsWith("SASL")) JaasFile.copyTo(settings, listener);
        });

        adjustDefaults();
        replacePlugins();
        addListeners();
        refuseOtherPlugins();
        if (!isBroker) {
            settings.put("process.roles", "controller");
            settings.put("log.dirs", config.metadataLogDir());
        }
        if (settings.getProperty("controller.quorum.voters", "").endsWith(":0")) settings.put("controller.quorum.voters", voters());
        return settings;
    }

    private void adjustDefaults() {
        settings.put("gregor.http.listener", node.job.options.contains("metrics") ? "127.0.0.1:" + port(METRICS, 0) : "none");
        settings.putIfAbsent("broker.session.timeout.ms", "9000"); // This is Kafka's default, which a busy machine needs.

        Object expiry = settings.get("producer.id.expiration.check.interval.ms");
        if (expiry != null) settings.putIfAbsent("log.retention.check.interval.ms", expiry); // Gregor expires producers in these rounds.
    }

    /** Gregor has built in what these plug-ins do. */
    private void replacePlugins() throws IOException {
        settings.remove("group.streams.topology.description.plugin.class");
        if ("".equals(settings.get("group.share.persister.class.name"))) { // Kafka then needs no topic for the state of share groups.
            for (String key : List.of("replication.factor", "min.isr", "num.partitions")) {
                settings.putIfAbsent("share.coordinator.state.topic." + key, "1");
            }
        }
        settings.keySet().removeAll(List.of("remote.log.storage.manager.class.name", "remote.log.metadata.manager.class.name"));
        if ("true".equals(settings.get("remote.log.storage.system.enable"))) {
            Path store = Files.createDirectories(Path.of("tier-" + node.shared.clusterId()).toAbsolutePath());
            settings.put("gregor.tier.url", store.toString());
        }
        settings.replace("authorizer.class.name", SCRAM_AUTHORIZER, StandardAuthorizer.class.getName());
        if (settings.remove(BUILDER, TLS_BUILDER)) settings.put("ssl.principal.mapping.rules", TLS_BUILDER_RULES);
    }

    /** A class of the tests cannot run in Gregor. Saying so here keeps it apart from a node that fails to start. */
    private void refuseOtherPlugins() {
        for (String key : new TreeSet<>(settings.stringPropertyNames())) {
            if (key.endsWith(".reporters")) continue; // Gregor accepts and ignores them.
            for (String name : settings.getProperty(key).split(",")) {
                URL source = name.matches("[\\w$]+(\\.[\\w$]+)+") ? ClassLoader.getSystemResource(name.replace('.', '/') + ".class") : null;
                if (source != null && source.getPath().matches(".*-test(-fixtures)?\\.jar!.*")) {
                    throw node.job.needs("a Java plug-in: " + key);
                }
            }
        }
    }

    private void addListeners() throws IOException, ReflectiveOperationException {
        boolean isPlain = protocols.values().stream().allMatch("PLAINTEXT"::equals);
        boolean isRelayed = isPlain && settings.stringPropertyNames().stream().anyMatch(key -> key.endsWith(BUILDER));
        for (String listener : settings.getProperty("listeners").split(",")) {
            String name = listener.substring(0, listener.indexOf(':')).trim().toUpperCase();
            int port = port(name, Integer.parseInt(listener.substring(listener.lastIndexOf(':') + 1).trim()));
            if (config.controllerListenerNames().contains(name)) {
                listeners.add(name + "://localhost:" + port);
            } else if (isBroker) {
                advertised.add(name + "://localhost:" + port);
                listeners.add(name + "://localhost:" + (isRelayed ? relay(name, port) : port));
            }
        }

        if (isRelayed) {
            settings.keySet().removeIf(key -> key.toString().endsWith(BUILDER));
            addSuperUser("ANONYMOUS"); // The controller's listener has no relay.
        }
        if (node.authorizes()) addSuperUser(OWN_USER);
        if (isBroker && (node.authorizes() || !isPlain || isRelayed)) addOwnListener(isRelayed);

        settings.put("listeners", text(listeners));
        settings.put("listener.security.protocol.map", text(protocols.entrySet()).replace('=', ':'));
        if (isBroker) settings.put("advertised.listeners", text(advertised));
    }

    /** Puts a relay on a listener's port that logs in as the user of the test's principal builder. Returns the port behind it. */
    private int relay(String listener, int port) throws IOException, ReflectiveOperationException {
        String className = settings.getProperty("listener.name." + listener.toLowerCase() + "." + BUILDER, settings.getProperty(BUILDER));
        KafkaPrincipalBuilder builder = Utils.newInstance(className, KafkaPrincipalBuilder.class);
        AuthenticationContext connection = new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(), listener);
        Supplier<String> user = () -> builder.build(connection).getName();

        int behind = Ports.next();
        relays.add(Wire.relay(port, behind, user));
        requireLogin(listener, Stream.concat(Stream.of(user.get()), LATER_USERS.stream()).distinct().toList());
        return behind;
    }

    private void addOwnListener(boolean forBrokersToo) {
        String own = OWN_LISTENER + "://localhost:" + port(OWN_LISTENER, 0);
        listeners.add(own);
        advertised.add(own);
        requireLogin(OWN_LISTENER, List.of(OWN_USER));

        settings.remove("security.inter.broker.protocol");
        settings.put("inter.broker.listener.name", forBrokersToo ? OWN_LISTENER : config.interBrokerListenerName().value());
        if (forBrokersToo) settings.put("sasl.mechanism.inter.broker.protocol", "PLAIN");
    }

    private void requireLogin(String listener, List<String> users) {
        String prefix = "listener.name." + listener.toLowerCase();
        String passwords = users.stream().map(user -> " user_" + user + "=\"" + Wire.PASSWORD + "\"").collect(Collectors.joining());
        protocols.put(listener, "SASL_PLAINTEXT");
        settings.put(prefix + ".sasl.enabled.mechanisms", "PLAIN");
        settings.put(prefix + ".plain.connections.max.reauth.ms", "0");
        settings.put(prefix + ".plain.sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required"
            + " username=\"" + users.get(0) + "\" password=\"" + Wire.PASSWORD + "\"" + passwords + ";");
    }

    private void addSuperUser(String user) { settings.merge("super.users", "User:" + user, (old, added) -> old + ";" + added); }

    private int port(String listener, int wanted) { return node.ports.computeIfAbsent(listener, k -> wanted > 0 ? wanted : Ports.next()); }

    /** The Scala harness names its controller with port 0, and tells the brokers the real port in another way. */
    private String voters() {
        if (node.has("controller")) return config.nodeId() + "@localhost:" + node.controllerPort();
        Map<Integer, InetSocketAddress> voters = node.shared.controllerQuorumVotersFuture().join();
        return text(voters.entrySet().stream().map(voter -> voter.getKey() + "@localhost:" + voter.getValue().getPort()).toList());
    }

    static String text(Object value) {
        if (value instanceof Password password) return password.value();
        if (value instanceof Class<?> type) return type.getName();
        if (value instanceof Collection<?> list) return list.stream().map(NodeSettings::text).collect(Collectors.joining(","));
        return value == null ? "" : value.toString();
    }
}
