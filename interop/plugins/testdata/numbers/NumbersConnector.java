// SPDX-License-Identifier: Apache-2.0

package example;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;
import org.slf4j.LoggerFactory;

/** A source of numbered records of about 100 bytes, which misbehaves on request. */
public class NumbersConnector extends SourceConnector {
    private Map<String, String> config;

    @Override public String version() { return "1"; }
    @Override public void start(Map<String, String> config) { this.config = config; }
    @Override public void stop() {}
    @Override public Class<? extends Task> taskClass() { return NumbersTask.class; }
    @Override public List<Map<String, String>> taskConfigs(int most) { return List.of(config); }

    @Override
    public ConfigDef config() {
        return new ConfigDef()
            .define("count", ConfigDef.Type.LONG, ConfigDef.Importance.HIGH, "The number of records.")
            .define("fault", ConfigDef.Type.STRING, "", ConfigDef.Importance.LOW, "heap or login.")
            .define("pin", ConfigDef.Type.PASSWORD, "", ConfigDef.Importance.LOW, "A secret that is not named like one.");
    }

    /** It loads during the installation, but not in a worker that has the property example.broken. */
    public static class FragileConnector extends NumbersConnector {
        public FragileConnector() {
            if (Boolean.getBoolean("example.broken")) {
                throw new NoClassDefFoundError("example/MissingDriver");
            }
        }
    }

    public static class NumbersTask extends SourceTask {
        private static final String PADDING = " " + "x".repeat(90);
        private static final Map<String, String> PARTITION = Map.of("numbers", "all");
        private final List<byte[]> hoard = new ArrayList<>();
        private String topic;
        private long next, count;

        @Override public String version() { return "1"; }
        @Override public void stop() {}

        @Override
        public void start(Map<String, String> config) {
            topic = config.get("name");
            count = Long.parseLong(config.get("count"));
            while ("heap".equals(config.get("fault"))) {
                hoard.add(new byte[1 << 20]);
            }
            if ("login".equals(config.get("fault"))) {
                LoggerFactory.getLogger(NumbersTask.class).error("The server refuses the pin {}", config.get("pin"));
                throw new ConnectException("No luck with " + config.get("pin") + "; check the logs");
            }
        }

        @Override
        public List<SourceRecord> poll() throws InterruptedException {
            List<SourceRecord> records = new ArrayList<>();
            for (; next < count && records.size() < 1000; next++) {
                records.add(new SourceRecord(PARTITION, Map.of("n", next), topic, Schema.STRING_SCHEMA, next + PADDING));
            }
            if (records.isEmpty()) {
                Thread.sleep(100);
            }
            return records;
        }
    }
}
