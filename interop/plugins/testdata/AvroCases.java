// SPDX-License-Identifier: Apache-2.0

import com.sun.net.httpserver.HttpServer;
import gregor.connect.AvroConverter;
import java.math.BigDecimal;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.Date;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.data.Decimal;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaBuilder;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.data.Timestamp;

/** Checks the Avro converter: AvroCases REGISTRY CLIENT-PROPERTIES. The expected bytes follow from Avro's specification. */
public class AvroCases {
    static final HexFormat HEX = HexFormat.of();
    static final Schema ROW = SchemaBuilder.struct().name("a.Row").field("n", SchemaBuilder.int32().optional().defaultValue(7).build()).build();
    static Map<String, String> common;
    static int failures;

    public static void main(String[] args) throws Exception {
        common = Map.of("schema.registry.url", args[0], "basic.auth.user.info", "admin:secret", "schema.registry.ssl.truststore.type", "PEM",
                "schema.registry.ssl.truststore.certificates", Utils.loadProps(args[1]).getProperty("ssl.truststore.certificates"));
        values();
        refusals();
        referenceByGuidAfterAnOutage();
        System.exit(failures);
    }

    static void values() {
        both("text", Schema.STRING_SCHEMA, "ab", "046162");
        both("optional", Schema.OPTIONAL_INT64_SCHEMA, -2L, "0203");
        both("bytes", Schema.BYTES_SCHEMA, ByteBuffer.wrap(new byte[] {1, 2}), "0102");
        both("optional-bytes", Schema.OPTIONAL_BYTES_SCHEMA, ByteBuffer.wrap(new byte[] {1, 2}), "02040102");
        both("decimal", Decimal.schema(2), new BigDecimal("-0.01"), "ff");
        both("time", Timestamp.SCHEMA, new Date(3), "06");
        both("list", SchemaBuilder.array(Schema.INT8_SCHEMA).build(), List.of((byte) 1), "020200");
        both("map", SchemaBuilder.map(Schema.STRING_SCHEMA, Schema.BOOLEAN_SCHEMA).build(), Map.of("a", true), "0202610100");

        AvroConverter converter = converter();
        Object schemaless = Map.of("a", List.of(1L, "b"));
        equal("no schema", converter.toConnectData("any", converter.fromConnectData("any", null, schemaless)).value(), schemaless);
        equal("a tombstone", converter.toConnectData("text", converter.fromConnectData("text", ROW, null)).value(), null);

        // Many sinks call get, which returns the field's default for a null.
        byte[] withNull = converter.fromConnectData("row", ROW, new Struct(ROW));
        equal("null as written", datum(withNull), "02");
        equal("null as a sink sees it", ((Struct) converter.toConnectData("row", withNull).value()).get("n"), null);
        equal("the default", datum(converter("ignore.default.for.nullables", "false").fromConnectData("row", ROW, new Struct(ROW))), "000e");

        Schema dashed = SchemaBuilder.struct().name("a.Row").field("c-d", Schema.INT32_SCHEMA).build();
        Struct value = new Struct(dashed).put("c-d", 1);
        fails("scrub.invalid.names", () -> converter.fromConnectData("dashed", dashed, value));
        equal("scrubbed names", datum(converter("scrub.invalid.names", "true").fromConnectData("dashed", dashed, value)), "02");
        Schema namespace = SchemaBuilder.struct().name("a-b.Row").build();
        fails("schema.name.adjustment.mode", () -> converter.fromConnectData("namespace", namespace, new Struct(namespace)));
    }

    static void refusals() {
        AvroConverter converter = converter();
        String prefix = HEX.formatHex(converter.fromConnectData("text", Schema.STRING_SCHEMA, ""), 0, 5);
        fails("does not begin with a schema's id", () -> converter.toConnectData("text", "{\"a\":1}".getBytes()));
        fails("status 404", () -> converter.toConnectData("text", HEX.parseHex("007fffffff00")));
        fails("EOFException", () -> converter.toConnectData("text", HEX.parseHex(prefix + "8080808008")));
        fails("bytes after the datum", () -> converter.toConnectData("text", HEX.parseHex(prefix + "0000")));
        fails("status 409", () -> converter.fromConnectData("text", Schema.INT32_SCHEMA, 1));
        fails("status 401", () -> converter("basic.auth.user.info", "").fromConnectData("row", ROW, new Struct(ROW)));
        fails("has no setting use.latest.version", () -> converter("use.latest.version", "true"));
        fails("/subjects/row-a.Row with status 404", () -> converter("auto.register.schemas", "false",
                "value.subject.name.strategy", "TopicRecordNameStrategy").fromConnectData("row", ROW, new Struct(ROW)));
    }

    static void referenceByGuidAfterAnOutage() throws Exception {
        // Avro before 1.12 did not check namespaces, so other registries have schemas with a dash there.
        Map<String, String> answers = Map.of(
                "/schemas/guids/00000000-0000-0001-0000-000000000002",
                "{'schema':'{`type`:`array`,`items`:`a-b.Suit`}','references':[{'subject':'a/b','version':3}]}",
                "/subjects/a%2Fb/versions/3", "{'schema':'{`type`:`enum`,`name`:`Suit`,`namespace`:`a-b`,`symbols`:[`HEARTS`]}'}");
        AtomicInteger requests = new AtomicInteger();
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/", exchange -> {
            byte[] body = answers.get(exchange.getRequestURI().getRawPath()).replace("`", "\\'").replace('\'', '"').getBytes();
            exchange.sendResponseHeaders(requests.incrementAndGet() == 1 ? 503 : 200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();

        try {
            AvroConverter converter = converter("schema.registry.url", "http://127.0.0.1:" + server.getAddress().getPort());
            var headers = new RecordHeaders().add("__value_schema_id", ByteBuffer.allocate(17).put((byte) 1).putLong(1).putLong(2).array());
            for (int i = 0; i < 2; i++) {
                equal("a reference", converter.toConnectData("cards", headers, HEX.parseHex("020000")).value(), List.of("HEARTS"));
            }
            equal("requests", requests.get(), 3);
        } finally {
            server.stop(0);
        }
    }

    static AvroConverter converter(String... pairs) {
        Map<String, String> settings = new HashMap<>(common);
        for (int i = 0; i < pairs.length; i += 2) {
            settings.put(pairs[i], pairs[i + 1]);
        }
        AvroConverter converter = new AvroConverter();
        converter.configure(settings, false);
        return converter;
    }

    static String datum(byte[] written) {
        return HEX.formatHex(written, 5, written.length);
    }

    static void both(String topic, Schema schema, Object value, String datum) {
        byte[] written = converter().fromConnectData(topic, schema, value);
        equal(topic + " as written", datum(written), datum);
        equal(topic + " as read", converter().toConnectData(topic, written).value(), value);
    }

    static void equal(String what, Object got, Object want) {
        if (!Objects.equals(got, want)) {
            System.out.println(what + ": got " + got + ", want " + want);
            failures++;
        }
    }

    static void fails(String want, Runnable action) {
        String got = "no error";
        try {
            action.run();
        } catch (KafkaException e) {
            got = e.getMessage();
        }
        equal("the error", got.contains(want) ? want : got, want);
    }
}
