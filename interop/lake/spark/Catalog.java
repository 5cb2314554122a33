// SPDX-License-Identifier: Apache-2.0

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.catalog.Namespace;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.exceptions.*;
import org.apache.iceberg.jdbc.JdbcCatalog;
import org.apache.iceberg.rest.*;
import org.apache.iceberg.rest.requests.*;
import org.apache.iceberg.rest.responses.*;
import org.apache.iceberg.shaded.com.fasterxml.jackson.annotation.JsonAutoDetect;
import org.apache.iceberg.shaded.com.fasterxml.jackson.annotation.PropertyAccessor;
import org.apache.iceberg.shaded.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.iceberg.shaded.com.fasterxml.jackson.databind.PropertyNamingStrategies;

/**
 * A REST catalog: Catalog PORT DIRECTORY. Iceberg's own classes parse each request, check its requirements and apply its updates.
 * This class only routes. It takes the token "token", which the client "gregor" gets with the secret "secret", and it ends when its
 * standard input does.
 */
public class Catalog {
    static final ObjectMapper json = new ObjectMapper();
    static final JdbcCatalog catalog = new JdbcCatalog();

    public static void main(String[] args) throws IOException {
        json.setVisibility(PropertyAccessor.FIELD, JsonAutoDetect.Visibility.ANY);
        json.setPropertyNamingStrategy(new PropertyNamingStrategies.KebabCaseStrategy());
        RESTSerializers.registerAll(json);

        catalog.setConf(new Configuration());
        catalog.initialize("lake", Map.of("uri", "jdbc:sqlite::memory:", "clients", "1", "warehouse", "file://" + args[1],
            "jdbc.strict-mode", "true"));

        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])), 0);
        server.createContext("/v1/", Catalog::serve);
        server.start();
        System.in.transferTo(OutputStream.nullOutputStream());
        System.exit(0);
    }

    static void serve(HttpExchange exchange) throws IOException {
        int status = 200;
        Object answer;
        try {
            answer = route(exchange);
        } catch (Exception e) {
            status = statusOf(e);
            answer = ErrorResponse.builder().responseCode(status).withType(e.getClass().getSimpleName())
                .withMessage(String.valueOf(e.getMessage())).build();
        }

        exchange.getResponseHeaders().set("Content-Type", "application/json");
        if (answer == null || exchange.getRequestMethod().equals("HEAD")) {
            exchange.sendResponseHeaders(status == 200 ? 204 : status, -1);
        } else {
            byte[] body = json.writeValueAsBytes(answer);
            exchange.sendResponseHeaders(status, body.length);
            exchange.getResponseBody().write(body);
        }
        exchange.close();
    }

    static int statusOf(Exception e) {
        if (e instanceof NotAuthorizedException) return 401;
        if (e instanceof NoSuchTableException || e instanceof NoSuchNamespaceException || e instanceof NotFoundException) return 404;
        if (e instanceof AlreadyExistsException || e instanceof CommitFailedException) return 409;
        if (e instanceof IllegalArgumentException || e instanceof ValidationException || e instanceof IOException) return 400;
        return 500;
    }

    static Object route(HttpExchange exchange) throws IOException {
        String method = exchange.getRequestMethod();
        String path = exchange.getRequestURI().getRawPath().substring("/v1/".length());
        if (path.equals("oauth/tokens")) return token(exchange);
        if (!"Bearer token".equals(exchange.getRequestHeaders().getFirst("Authorization"))) throw new NotAuthorizedException("No token");
        if (path.equals("config")) return ConfigResponse.builder().withOverride("prefix", "main").build();

        List<String> parts = List.of(path.split("/"));
        if (!path.startsWith("main/namespaces")) throw new NotFoundException("No route %s", path);
        if (parts.size() == 2) return CatalogHandlers.createNamespace(catalog, read(exchange, CreateNamespaceRequest.class));

        Namespace namespace = RESTUtil.decodeNamespace(parts.get(2), "%1F");
        if (parts.size() == 3) return CatalogHandlers.loadNamespace(catalog, namespace);
        if (parts.size() == 4 && method.equals("GET")) return CatalogHandlers.listTables(catalog, namespace);
        if (parts.size() == 4) return CatalogHandlers.createTable(catalog, namespace, read(exchange, CreateTableRequest.class));
        if (parts.size() > 5) return null; // These are the reports of scans and commits.

        TableIdentifier table = TableIdentifier.of(namespace, RESTUtil.decodeString(parts.get(4)));
        if (method.equals("POST")) return CatalogHandlers.updateTable(catalog, table, read(exchange, UpdateTableRequest.class));
        if (!method.equals("DELETE")) return CatalogHandlers.loadTable(catalog, table, RESTCatalogProperties.SnapshotMode.ALL);
        CatalogHandlers.dropTable(catalog, table);
        return null;
    }

    static Object token(HttpExchange exchange) throws IOException {
        Map<String, String> form = RESTUtil.decodeFormData(new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8));
        boolean isKnown = "gregor".equals(form.get("client_id")) && "secret".equals(form.get("client_secret"));
        if (!isKnown || !"client_credentials".equals(form.get("grant_type"))) throw new NotAuthorizedException("Unknown client");
        return OAuthTokenResponse.builder().withToken("token").withTokenType("bearer").setExpirationInSeconds(5).build();
    }

    static <T> T read(HttpExchange exchange, Class<T> type) throws IOException {
        return json.readValue(exchange.getRequestBody(), type);
    }
}
