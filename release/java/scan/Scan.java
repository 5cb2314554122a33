// SPDX-License-Identifier: Apache-2.0

package gregor.connect;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.github.classgraph.ClassGraph;
import io.github.classgraph.ClassInfo;
import io.github.classgraph.ScanResult;
import java.io.File;
import java.net.URL;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.connect.components.Versioned;
import org.apache.kafka.connect.connector.Connector;
import org.apache.kafka.connect.runtime.isolation.PluginClassLoader;
import org.apache.kafka.connect.runtime.isolation.PluginType;
import org.apache.kafka.connect.runtime.isolation.PluginUtils;

/**
 * Loads the classes of a plug-in as Kafka's worker would, and reports them as JSON: Scan FOLDER REPORT.
 * The report is a file because the plug-in may print anything.
 */
public final class Scan {
    private Scan() {}

    public static void main(String[] args) throws Exception {
        Path folder = Path.of(args[0]).toRealPath();
        List<Path> jars = PluginUtils.pluginUrls(folder);
        URL[] urls = new URL[jars.size()];
        for (int i = 0; i < urls.length; i++) {
            urls[i] = jars.get(i).toUri().toURL();
        }
        ClassLoader loader = new PluginClassLoader(folder.toUri().toURL(), urls, Scan.class.getClassLoader());
        Thread.currentThread().setContextClassLoader(loader);

        List<Map<String, String>> report = new ArrayList<>();
        try (ScanResult graph = new ClassGraph().overrideClasspath(withKafka(jars)).ignoreClassVisibility().scan()) {
            for (PluginType type : PluginType.values()) {
                Class<?> base = type.superClass();
                for (ClassInfo found : base.isInterface() ? graph.getClassesImplementing(base) : graph.getSubclasses(base)) {
                    boolean isOwn = found.getClasspathElementFile().toPath().toRealPath().startsWith(folder);
                    if (isOwn && found.isPublic() && !found.isAbstract() && PluginUtils.shouldLoadInIsolation(found.getName())) {
                        report.add(load(loader, type, found.getName()));
                    }
                }
            }
        }

        new ObjectMapper().writeValue(new File(args[1]), report);
        Runtime.getRuntime().halt(0); // The plug-in may have started threads.
    }

    /** Adds the jars with the classes that a plug-in extends. */
    private static List<Path> withKafka(List<Path> jars) {
        List<Path> all = new ArrayList<>(jars);
        for (String entry : System.getProperty("java.class.path").split(File.pathSeparator)) {
            String name = new File(entry).getName();
            if (name.startsWith("connect-") || name.startsWith("kafka-clients")) {
                all.add(Path.of(entry).toAbsolutePath());
            }
        }
        return all;
    }

    private static Map<String, String> load(ClassLoader loader, PluginType type, String name) {
        Map<String, String> result = new HashMap<>(Map.of("class", name, "type", type.toString(), "service", type.superClass().getName()));
        try {
            Object instance = Class.forName(name, true, loader).getConstructor().newInstance();
            if (instance instanceof Connector connector) {
                connector.config(); // This is usually the first use of the connector's libraries.
            }
            if (instance instanceof Versioned versioned) {
                result.put("version", version(versioned));
            }
        } catch (Throwable failure) {
            Throwable cause = failure;
            for (int depth = 0; depth < 100 && cause.getCause() != null; depth++) {
                cause = cause.getCause();
            }
            result.put("error", cause.toString());
            result.put("exception", cause.getClass().getSimpleName());
        }
        return result;
    }

    /** Kafka's worker accepts a class that cannot tell its version. */
    private static String version(Versioned instance) {
        try {
            return instance.version();
        } catch (RuntimeException | LinkageError unknown) {
            return "";
        }
    }
}
