// SPDX-License-Identifier: Apache-2.0

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.*;
import java.util.*;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;

/** Is read.py for Spark. A query with "sql" runs that statement instead, in which $CATALOG stands for the table's catalog. */
public class Read {
    static final ObjectMapper json = new ObjectMapper();
    static final Map<String, String> catalogs = new HashMap<>();
    static SparkSession spark;

    public static void main(String[] args) throws IOException {
        spark = SparkSession.builder().master("local[1]")
            .config("spark.ui.enabled", "false").config("spark.sql.shuffle.partitions", "1").config("spark.log.level", "OFF")
            .config("spark.driver.host", "127.0.0.1").config("spark.driver.bindAddress", "127.0.0.1")
            .config("spark.sql.codegen.wholeStage", "false").config("spark.sql.codegen.factoryMode", "NO_CODEGEN")
            .config("spark.sql.datetime.java8API.enabled", "true").config("spark.sql.session.timeZone", "UTC")
            .config("spark.sql.extensions", "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions")
            .config("spark.sql.warehouse.dir", System.getProperty("java.io.tmpdir") + "/warehouse").getOrCreate();

        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            Map<String, Object> answer;
            try {
                answer = Map.of("rows", run(json.readTree(line)));
            } catch (Exception e) {
                answer = Map.of("error", e + ", caused by " + e.getCause());
            }
            System.out.write(json.writeValueAsBytes(answer));
            System.out.println();
        }
        spark.stop();
    }

    static List<List<String>> run(JsonNode query) {
        JsonNode table = query.get("table");
        String catalog = catalogs.computeIfAbsent(table.toString(), key -> define("lake" + catalogs.size(), table));
        String sql = query.get("sql").asText().replace("$CATALOG", catalog);
        if (sql.isEmpty()) {
            StringJoiner names = new StringJoiner(", ");
            query.get("columns").forEach(column -> names.add("`" + column.get("name").asText().replace(".", "`.`") + "`"));
            String filter = query.get("filter").asText();
            sql = "SELECT " + names + " FROM " + catalog + "." + table.get("name").asText() + (filter.isEmpty() ? "" : " WHERE " + filter);
        }

        List<List<String>> rows = new ArrayList<>();
        for (Row row : spark.sql(sql).collectAsList()) {
            List<String> texts = new ArrayList<>();
            for (int i = 0; i < row.length(); i++) texts.add(row.isNullAt(i) ? null : text(row.get(i)));
            rows.add(texts);
        }
        return rows;
    }

    static String define(String name, JsonNode table) {
        String prefix = "spark.sql.catalog." + name;
        spark.conf().set(prefix, "org.apache.iceberg.spark.SparkCatalog");
        spark.conf().set(prefix + ".cache-enabled", "false");
        table.get("properties").properties().forEach(p -> spark.conf().set(prefix + "." + p.getKey(), p.getValue().asText()));

        if (table.get("catalog").asText().isEmpty()) {
            spark.conf().set(prefix + ".type", "hadoop");
            spark.conf().set(prefix + ".warehouse", table.get("location").asText().replaceFirst("(/[^/]+){2}$", ""));
        } else {
            spark.conf().set(prefix + ".type", "rest");
            spark.conf().set(prefix + ".uri", table.get("catalog").asText());
        }
        return name;
    }

    static String parts(scala.collection.Iterator<?> values) {
        StringJoiner texts = new StringJoiner(",", "[", "]");
        while (values.hasNext()) texts.add(text(values.next()));
        return texts.toString();
    }

    static String text(Object value) {
        if (value instanceof Row struct) return parts(struct.toSeq().iterator());
        if (value instanceof scala.collection.Iterable<?> listOrMap) return parts(listOrMap.iterator());
        if (value instanceof scala.Tuple2<?, ?> entry) return parts(entry.productIterator());
        if (value instanceof Float || value instanceof Double) {
            double number = ((Number) value).doubleValue();
            return Double.isNaN(number) ? "NaN" : HexFormat.of().toHexDigits(Double.doubleToLongBits(number));
        }
        if (value instanceof BigDecimal decimal) return decimal.toPlainString();
        if (value instanceof byte[] bytes) return HexFormat.of().formatHex(bytes);
        if (value instanceof LocalDate date) return String.valueOf(date.toEpochDay());
        if (value instanceof LocalDateTime time) return text(time.toInstant(ZoneOffset.UTC));
        if (value instanceof Instant time) return String.valueOf(time.getEpochSecond() * 1_000_000 + time.getNano() / 1000);
        return String.valueOf(value);
    }
}
