// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

import java.time.Duration;
import java.util.Map;

/** How to start a broker. Each method returns a changed copy, so options can be shared. {@link Gregor#options} has the defaults. */
public final class Options {
    private static final Duration GRACE = Duration.ofSeconds(90);

    private final Fields fields;

    Options(Fields fields) {
        this.fields = fields;
    }

    /** Sets the number of brokers. */
    public Options nodes(int nodes) {
        return new Options(fields.with("nodes", nodes));
    }

    /** Sets broker settings, under Kafka's names. */
    public Options settings(Map<String, String> settings) {
        return new Options(fields.with("settings", settings));
    }

    /** Sets the port of node 1, which is a free one by default. */
    public Options port(int port) {
        return new Options(fields.with("port", port));
    }

    /** Runs a schema registry. */
    public Options registry() {
        return new Options(fields.withJson("registry", "true"));
    }

    /** Runs a schema registry, and sets its port on node 1, which is a free one by default. */
    public Options registryPort(int port) {
        return new Options(fields.with("registry_port", port));
    }

    /** Requires TLS, a password and ACLs. */
    public Options secure() {
        return new Options(fields.withJson("secure", "true"));
    }

    /** Decides which unsynced writes survive a power cut. */
    public Options seed(long seed) {
        return new Options(fields.with("seed", seed));
    }

    /** Sets the size of each node's disk. */
    public Options diskBytes(long bytes) {
        return new Options(fields.with("disk_bytes", bytes));
    }

    /** Sets how long a command may take, which is 30 seconds by default. */
    public Options timeout(Duration limit) {
        return new Options(fields.with("default_timeout_ms", limit.toMillis()));
    }

    /** Starts the brokers, and returns when they are ready. */
    public Gregor start() {
        Connection connection = new Connection(Program.start(), GRACE);
        try {
            return new Gregor(connection, connection.call("start", fields), Fields.NONE);
        } catch (RuntimeException e) {
            connection.kill();
            throw e;
        }
    }
}
