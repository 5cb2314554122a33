// SPDX-License-Identifier: Apache-2.0

package gregor.connect;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URLEncoder;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSocketFactory;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.errors.DataException;
import org.apache.kafka.connect.errors.RetriableException;

/** A client of the schema registry. It caches nothing. */
final class Registry {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final int TIMEOUT_MS = 15_000;
    private static final int MAX_RESPONSE_BYTES = 32 << 20;

    /** Kafka's worker retries nothing by default, so the client itself outlasts an election or a restart. */
    private static final long RETRY_NANOS = 30_000_000_000L;
    private static final long RETRY_DELAY_MS = 500;

    private final Settings settings;
    private final List<String> urls;
    private final SSLSocketFactory tls;

    Registry(Settings settings) {
        this.settings = settings;
        urls = settings.getList(Settings.URL);
        if (urls.isEmpty() || !urls.stream().allMatch(url -> url.matches("https?://[^@\\s]+"))) {
            throw new ConfigException(Settings.URL + " needs http or https URLs. A login belongs into " + Settings.USER_INFO);
        }

        DefaultSslEngineFactory factory = new DefaultSslEngineFactory();
        factory.configure(new ConfigDef().withClientSslSupport().parse(settings.originalsWithPrefix(Settings.CLIENT_PREFIX)));
        tls = factory.sslContext().getSocketFactory();
    }

    /** Registers the schema, or looks it up if the settings forbid that. */
    int id(String subject, Schema schema) {
        String path = "/subjects/" + escape(subject) + (settings.getBoolean(Settings.REGISTER) ? "/versions" : "");
        String query = settings.getBoolean(Settings.NORMALIZE) ? "?normalize=true" : "";
        JsonNode id = call(path + query, JSON.createObjectNode().put("schema", schema.toString())).path("id");
        if (!id.isInt()) {
            throw new DataException("The registry's answer to " + path + " has no id. Check " + Settings.URL);
        }
        return id.intValue();
    }

    /**
     * Returns the schema at a path such as /schemas/ids/1. Its names are not checked, because writers with Avro before 1.12
     * have registered namespaces such as my-shop.orders, and decoding does not depend on names.
     */
    Schema schema(String path) throws IOException {
        return parse(path, new Schema.Parser(NameValidator.NO_VALIDATION).setValidateDefaults(false), new HashSet<>());
    }

    static String escape(String text) {
        return URLEncoder.encode(text, UTF_8).replace("+", "%20");
    }

    private Schema parse(String path, Schema.Parser parser, Set<String> parsed) throws IOException {
        JsonNode answer = call(path, null);
        String type = answer.path("schemaType").asText("AVRO");
        if (!type.equals("AVRO")) {
            throw new DataException("The record's schema (" + path + ") is " + type + ", not Avro");
        }

        for (JsonNode reference : answer.path("references")) {
            String target = "/subjects/" + escape(reference.path("subject").asText()) + "/versions/" + reference.path("version").asInt();
            if (parsed.add(target)) {
                parse(target + "?deleted=true", parser, parsed);
            }
        }

        JsonNode schema = JSON.readTree(answer.path("schema").asText());
        if (settings.getBoolean(Settings.KEEP_NULL)) {
            dropDefaultsOfOptionals(schema);
        }
        return parser.parse(schema.toString());
    }

    /**
     * Many sinks and transforms, Iceberg's among them, would write a field's default in the place of a null.
     * Decoding needs no defaults, since a record is read with the schema that it was written with.
     */
    private static void dropDefaultsOfOptionals(JsonNode node) {
        if (node instanceof ObjectNode object) {
            // A default of null does no harm, and AvroData needs it to recognize data without a schema.
            if (isOptional(object.path("type")) && object.hasNonNull("default")) {
                object.remove("default");
            }
            for (String child : List.of("type", "fields", "items", "values")) {
                dropDefaultsOfOptionals(object.path(child));
            }
            return;
        }

        boolean isOptional = isOptional(node);
        for (JsonNode member : node) {
            if (isOptional && member instanceof ObjectNode type) {
                type.remove("connect.default");
            }
            dropDefaultsOfOptionals(member);
        }
    }

    private static boolean isOptional(JsonNode type) {
        return type.isArray() && type.valueStream().anyMatch(member -> member.asText().equals("null"));
    }

    private JsonNode call(String path, JsonNode body) {
        long start = System.nanoTime();
        for (int attempt = 0; ; attempt++) {
            String url = urls.get(attempt % urls.size()).replaceFirst("/$", "") + path;
            try {
                return send(url, body);
            } catch (IOException e) {
                if (attempt + 1 >= urls.size() && System.nanoTime() - start > RETRY_NANOS) {
                    throw new RetriableException("The schema registry is not available at " + url + ": " + e, e);
                }
            }

            try {
                Thread.sleep(RETRY_DELAY_MS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new ConnectException("Interrupted while waiting for the schema registry", e);
            }
        }
    }

    /** Throws an IOException if another attempt may succeed. */
    private JsonNode send(String url, JsonNode body) throws IOException {
        HttpURLConnection connection = open(url);
        if (body != null) {
            connection.setRequestProperty("Content-Type", "application/vnd.schemaregistry.v1+json");
            connection.setDoOutput(true);
            try (OutputStream out = connection.getOutputStream()) {
                out.write(JSON.writeValueAsBytes(body));
            }
        }

        int status = connection.getResponseCode();
        String text;
        try (InputStream in = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
            text = in == null ? "" : new String(in.readNBytes(MAX_RESPONSE_BYTES), UTF_8);
        }
        if (status == 200) {
            return JSON.readTree(text);
        }

        String refusal = String.format("The schema registry answered %s with status %d: %.2000s", url, status, text.strip());
        if (status >= 500 || status == 408 || status == 429) {
            throw new IOException(refusal);
        }
        if (status == 422 && text.contains("invalid name")) {
            throw new DataException(refusal + Settings.NAMES_ADVICE);
        }
        throw new DataException(status == 401 ? refusal + ". Check the converter's " + Settings.USER_INFO : refusal);
    }

    private HttpURLConnection open(String url) throws IOException {
        HttpURLConnection connection = (HttpURLConnection) URI.create(url).toURL().openConnection();
        connection.setConnectTimeout(TIMEOUT_MS);
        connection.setReadTimeout(TIMEOUT_MS);
        connection.setInstanceFollowRedirects(false);
        connection.setRequestProperty("Accept", "application/vnd.schemaregistry.v1+json");
        if (connection instanceof HttpsURLConnection secure) {
            secure.setSSLSocketFactory(tls);
        }

        String token = settings.getPassword(Settings.TOKEN).value();
        String userInfo = settings.getPassword(Settings.USER_INFO).value();
        if (!token.isEmpty()) {
            connection.setRequestProperty("Authorization", "Bearer " + token);
        } else if (!userInfo.isEmpty()) {
            connection.setRequestProperty("Authorization", "Basic " + Base64.getEncoder().encodeToString(userInfo.getBytes(UTF_8)));
        }
        return connection;
    }
}
