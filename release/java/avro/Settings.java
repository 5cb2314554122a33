// SPDX-License-Identifier: Apache-2.0

package gregor.connect;

import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigDef.Importance;
import org.apache.kafka.common.config.ConfigDef.Type;
import org.apache.kafka.common.config.ConfigDef.ValidString;
import org.apache.kafka.common.config.ConfigException;

/** The settings of {@link AvroConverter}. An unknown one is refused, since it may be meant to change the data. */
final class Settings extends AbstractConfig {
    static final String URL = "schema.registry.url";
    static final String USER_INFO = "basic.auth.user.info";
    static final String TOKEN = "bearer.auth.token";
    static final String REGISTER = "auto.register.schemas";
    static final String NORMALIZE = "normalize.schemas";
    static final String KEEP_NULL = "ignore.default.for.nullables";
    static final String SCRUB = "scrub.invalid.names";
    static final String STRATEGY = ".subject.name.strategy";
    static final String CLIENT_PREFIX = "schema.registry.";

    static final String NAMES_ADVICE = ". Avro's names have only letters, digits and _. For Debezium, set schema.name.adjustment.mode"
            + " and field.name.adjustment.mode to avro. Otherwise set the converter's " + SCRUB + ", or rename with a transform";

    /** Kafka's worker adds the first two. The others are common in configurations, and change no data. */
    private static final Set<String> IGNORED = Set.of(
            "converter.type", "plugin.version", "schemas.enable", "schemas.cache.config", "max.schemas.per.subject");
    private static final Set<String> STRATEGIES = Set.of("TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy");

    Settings(Map<String, ?> values) {
        super(definition(), values, false);

        for (String name : values.keySet()) {
            if (!values().containsKey(name) && !IGNORED.contains(name) && !name.startsWith(CLIENT_PREFIX + "ssl.")) {
                throw new ConfigException("The Avro converter for Java connectors has no setting " + name
                        + ". These are listed by: gregor connect plugins " + AvroConverter.class.getName());
            }
        }
    }

    static ConfigDef definition() {
        ConfigDef definition = new ConfigDef()
                .define(URL, Type.LIST, Importance.HIGH, "The URLs of the registry. TLS is set by schema.registry.ssl.*.")
                .define(USER_INFO, Type.PASSWORD, "", Importance.MEDIUM, "USER:PASSWORD for the registry.")
                .define(TOKEN, Type.PASSWORD, "", Importance.MEDIUM, "A token for the registry.")
                .define("basic.auth.credentials.source", Type.STRING, "USER_INFO", ValidString.in("USER_INFO"), Importance.LOW,
                        "Only USER_INFO is supported.")
                .define("bearer.auth.credentials.source", Type.STRING, "STATIC_TOKEN", ValidString.in("STATIC_TOKEN"), Importance.LOW,
                        "Only STATIC_TOKEN is supported.");
        flag(definition, REGISTER, true, "Whether new schemas are registered. If not, they must be in the registry.");
        flag(definition, NORMALIZE, false, "Whether the registry normalizes schemas before it compares them.");
        flag(definition, KEEP_NULL, true, "Whether null stays null in an optional field that has a default. Sinks then get no such defaults.");
        flag(definition, SCRUB, false, "Whether characters that Avro does not allow are replaced in names, though not in namespaces.");
        flag(definition, "enhanced.avro.schema.support", false, "Whether enums are written as enums, and unions have full names.");
        flag(definition, "connect.meta.data", true, "Whether schemas carry Connect's names, versions and parameters.");
        for (String part : new String[] {"key", "value"}) {
            definition.define(part + STRATEGY, Type.STRING, "TopicNameStrategy", Settings::checkStrategy, Importance.MEDIUM,
                    "TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy.");
        }
        return definition;
    }

    static String simpleName(String name) {
        return name.substring(name.lastIndexOf('.') + 1);
    }

    private static void flag(ConfigDef definition, String name, boolean byDefault, String doc) {
        definition.define(name, Type.BOOLEAN, byDefault, Importance.MEDIUM, doc);
    }

    private static void checkStrategy(String name, Object value) {
        if (!STRATEGIES.contains(simpleName(String.valueOf(value)))) {
            throw new ConfigException(name, value, "expected one of " + STRATEGIES);
        }
    }
}
