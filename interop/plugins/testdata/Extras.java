// SPDX-License-Identifier: Apache-2.0

package example;

import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.config.ConfigData;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.provider.ConfigProvider;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.transforms.Transformation;

/** Classes that the tests add to the plug-in of numbers, and take from it again. */
public final class Extras {
    public static class MoreConnector extends NumbersConnector {}

    public static class Same implements Transformation<SourceRecord> {
        @Override public SourceRecord apply(SourceRecord record) { return record; }
        @Override public ConfigDef config() { return new ConfigDef(); }
        @Override public void configure(Map<String, ?> config) {}
        @Override public void close() {}
    }

    public static class Vault implements ConfigProvider {
        @Override public ConfigData get(String path) { return new ConfigData(Map.of("count", "7")); }
        @Override public ConfigData get(String path, Set<String> keys) { return get(path); }
        @Override public void configure(Map<String, ?> config) {}
        @Override public void close() {}
    }
}
