// SPDX-License-Identifier: Apache-2.0

package example;

import java.util.Map;
import java.util.Set;
import java.util.UUID;
import org.apache.kafka.common.config.ConfigData;
import org.apache.kafka.common.config.provider.ConfigProvider;

/** A config provider that gives a new value at each call, as a vault with leased credentials does. */
public class Rotating implements ConfigProvider {
    private Object prefix;

    public void configure(Map<String, ?> parameters) {
        if (!parameters.keySet().equals(Set.of("prefix"))) {
            throw new IllegalArgumentException("Unexpected parameters: " + parameters.keySet());
        }
        prefix = parameters.get("prefix");
    }

    public ConfigData get(String path) {
        return new ConfigData(Map.of("pin", prefix + "-s3cret-" + UUID.randomUUID()));
    }

    public ConfigData get(String path, Set<String> keys) {
        return get(path);
    }

    public void close() {}
}
