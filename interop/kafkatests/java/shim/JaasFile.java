// SPDX-License-Identifier: Apache-2.0

package gregor;

import java.util.*;
import java.util.stream.Collectors;
import javax.security.auth.login.*;

/** Reads the JAAS file that a test has given to the JVM. Gregor reads no such file, so its entries become settings. */
final class JaasFile {
    private static final Map<String, List<String>> MECHANISMS = Map.of(
        "PlainLoginModule", List.of("plain"),
        "ScramLoginModule", List.of("scram-sha-256", "scram-sha-512"),
        "Krb5LoginModule", List.of("gssapi"));

    static void copyTo(Properties settings, String listener) {
        for (AppConfigurationEntry entry : entries(listener)) {
            String module = entry.getLoginModuleName();
            String options = entry.getOptions().entrySet().stream().map(o -> " " + o.getKey() + "=\"" + o.getValue() + "\"")
                .collect(Collectors.joining());
            for (String mechanism : MECHANISMS.getOrDefault(module.substring(module.lastIndexOf('.') + 1), List.of())) {
                String key = "listener.name." + listener.toLowerCase() + "." + mechanism + ".sasl.jaas.config";
                settings.putIfAbsent(key, module + " required" + options + ";");
            }
        }
    }

    static Object password(String user) {
        return entries("").stream().map(AppConfigurationEntry::getOptions).filter(o -> user.equals(o.get("username"))).findFirst()
            .orElseThrow(() -> Job.CURRENT.get().needs("the password of " + user)).get("password");
    }

    private static List<AppConfigurationEntry> entries(String listener) {
        if (System.getProperty("java.security.auth.login.config") == null) return List.of();
        for (String name : List.of(listener.toLowerCase() + ".KafkaServer", "KafkaServer")) {
            AppConfigurationEntry[] entries = Configuration.getConfiguration().getAppConfigurationEntry(name);
            if (entries != null) return List.of(entries);
        }
        return List.of();
    }
}
