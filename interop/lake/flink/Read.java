// SPDX-License-Identifier: Apache-2.0

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.*;
import java.util.*;
import java.util.stream.*;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.catalog.CatalogDescriptor;
import org.apache.flink.types.Row;
import org.apache.flink.util.CloseableIterator;

/** Is read.py for Flink SQL. It opens tables through a catalog, where Flink checks their primary keys. */
public class Read {
    static final ObjectMapper json = new ObjectMapper();
    static final Map<String, String> catalogs = new HashMap<>();
    static final TableEnvironment flink = TableEnvironment.create(Configuration.fromMap(Map.of(
        "execution.runtime-mode", "batch", "parallelism.default", "1", "table.exec.iceberg.infer-source-parallelism", "false",
        "table.local-time-zone", "UTC", "rest.bind-address", "127.0.0.1", "jobmanager.bind-host", "127.0.0.1",
        "taskmanager.bind-host", "127.0.0.1", "classloader.check-leaked-classloader", "false")));

    public static void main(String[] args) throws IOException {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            Map<String, Object> answer;
            try {
                answer = Map.of("rows", run(json.readTree(line)));
            } catch (Exception e) {
                Throwable cause = e;
                while (cause.getCause() != null) cause = cause.getCause();
                answer = Map.of("error", e + ", caused by " + cause);
            }
            System.out.write(json.writeValueAsBytes(answer));
            System.out.println();
        }
        System.exit(0);
    }

    static List<List<String>> run(JsonNode query) throws Exception {
        JsonNode table = query.get("table");
        String catalog = catalogs.computeIfAbsent(table.toString(), key -> define("lake" + catalogs.size(), table));
        StringJoiner names = new StringJoiner(", ");
        query.get("columns").forEach(column -> names.add(quoted(column.get("name"))));
        String filter = query.get("filter").asText();
        String sql = "SELECT " + names + " FROM " + catalog + "." + quoted(table.get("name")) + (filter.isEmpty() ? "" : " WHERE " + filter);

        List<List<String>> rows = new ArrayList<>();
        try (CloseableIterator<Row> result = flink.executeSql(sql).collect()) {
            result.forEachRemaining(row -> rows.add(fields(row).map(value -> value == null ? null : text(value)).toList()));
        }
        return rows;
    }

    static String quoted(JsonNode path) {
        return "`" + path.asText().replace(".", "`.`") + "`";
    }

    static String define(String name, JsonNode table) {
        Map<String, String> options = new HashMap<>(Map.of("type", "iceberg", "cache-enabled", "false"));
        table.get("properties").properties().forEach(p -> options.put(p.getKey(), p.getValue().asText()));
        if (table.get("catalog").asText().isEmpty()) {
            options.putAll(Map.of("catalog-type", "hadoop", "warehouse", table.get("location").asText().replaceFirst("(/[^/]+){2}$", "")));
        } else {
            options.putAll(Map.of("catalog-type", "rest", "uri", table.get("catalog").asText()));
        }
        flink.createCatalog(name, CatalogDescriptor.of(name, Configuration.fromMap(options)));
        return name;
    }

    static Stream<Object> fields(Row row) {
        return IntStream.range(0, row.getArity()).mapToObj(row::getField);
    }

    static String parts(Stream<?> values) {
        return values.map(Read::text).collect(Collectors.joining(",", "[", "]"));
    }

    static String text(Object value) {
        if (value instanceof Row struct) return parts(fields(struct));
        if (value instanceof Object[] list) return parts(Arrays.stream(list));
        if (value instanceof Map<?, ?> map) return parts(map.entrySet().stream().map(entry -> Row.of(entry.getKey(), entry.getValue())));
        if (value instanceof Float || value instanceof Double) {
            return HexFormat.of().toHexDigits(Double.doubleToLongBits(((Number) value).doubleValue())).replace("7ff8000000000000", "NaN");
        }
        if (value instanceof byte[] bytes) return HexFormat.of().formatHex(bytes);
        if (value instanceof Instant time) return text(time.getEpochSecond() * 1_000_000 + time.getNano() / 1000);
        if (value instanceof LocalDateTime time) return text(time.toInstant(ZoneOffset.UTC));
        if (value instanceof LocalDate date) return text(date.toEpochDay());
        return value instanceof BigDecimal decimal ? decimal.toPlainString() : String.valueOf(value);
    }
}
