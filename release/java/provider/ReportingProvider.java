// SPDX-License-Identifier: Apache-2.0

package gregor.connect;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.apache.kafka.common.config.ConfigData;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.config.provider.ConfigProvider;

/**
 * Stands in for a config provider, and appends each of its values to a file before it returns that value. So Gregor knows
 * every value before a log entry or a trace can have it. A line of the file is one value in base64.
 */
public class ReportingProvider implements ConfigProvider {
    private static final Set<String> reported = new HashSet<>();

    protected ConfigProvider provider;
    private String file;

    @Override
    public void configure(Map<String, ?> parameters) {
        Map<String, Object> own = new HashMap<>(parameters);
        String name = (String) own.remove("gregor.class");
        file = (String) own.remove("gregor.file");

        // The parent of a plug-in's class loader finds the classes of all plug-ins.
        Class<? extends ConfigProvider> type;
        try {
            type = getClass().getClassLoader().loadClass(name).asSubclass(ConfigProvider.class);
        } catch (ClassNotFoundException | ClassCastException e) {
            throw new ConfigException("No config provider of the class " + name + " is installed");
        }

        withLoaderOf(type, () -> {
            try {
                provider = type.getConstructor().newInstance();
            } catch (ReflectiveOperationException e) {
                throw new IllegalStateException("Cannot create the config provider " + name, e);
            }
            provider.configure(own);
            return null;
        });
    }

    @Override
    public ConfigData get(String path) {
        return report(withLoaderOf(provider.getClass(), () -> provider.get(path)), null);
    }

    @Override
    public ConfigData get(String path, Set<String> keys) {
        return report(withLoaderOf(provider.getClass(), () -> provider.get(path, keys)), keys);
    }

    @Override
    public void close() throws IOException {
        if (provider != null) {
            provider.close();
        }
    }

    /** Reports the values of the keys, or all values if keys is null. A value that cannot be reported is not used. */
    private ConfigData report(ConfigData data, Set<String> keys) {
        if (data == null || data.data() == null) {
            return data;
        }

        synchronized (reported) {
            for (Map.Entry<String, String> entry : data.data().entrySet()) {
                String value = entry.getValue();
                if (value != null && !reported.contains(value) && (keys == null || keys.contains(entry.getKey()))) {
                    append(value);
                    reported.add(value);
                }
            }
        }
        return data;
    }

    /** The first line break ends what a failed write may have left. Unlike a channel, a stream ignores interrupts. */
    private void append(String value) {
        String line = "\n".concat(Base64.getEncoder().encodeToString(value.getBytes(StandardCharsets.UTF_8))).concat("\n");
        try (FileOutputStream out = new FileOutputStream(file, true)) {
            out.write(line.getBytes(StandardCharsets.US_ASCII));
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot tell Gregor which values of a config provider to hide", e);
        }
    }

    private static <T> T withLoaderOf(Class<?> type, Supplier<T> call) {
        ClassLoader previous = Thread.currentThread().getContextClassLoader();
        Thread.currentThread().setContextClassLoader(type.getClassLoader());
        try {
            return call.get();
        } finally {
            Thread.currentThread().setContextClassLoader(previous);
        }
    }
}
