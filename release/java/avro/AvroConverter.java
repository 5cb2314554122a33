// SPDX-License-Identifier: Apache-2.0

package gregor.connect;

import io.apicurio.registry.serde.avro.NonRecordContainer;
import io.apicurio.registry.utils.converter.avro.AvroData;
import io.apicurio.registry.utils.converter.avro.AvroDataConfig;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.UUID;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;
import org.apache.avro.SchemaParseException;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.common.cache.Cache;
import org.apache.kafka.common.cache.LRUCache;
import org.apache.kafka.common.cache.SynchronizedCache;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.Headers;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.components.Versioned;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.errors.DataException;
import org.apache.kafka.connect.storage.Converter;

/**
 * Reads and writes the registry's wire format: a zero, the schema's id in four bytes, and the datum.
 * A datum of the type bytes has no length in front.
 */
public final class AvroConverter implements Converter, Versioned {
    private static final int PREFIX_BYTES = 5;
    private static final int GUID_HEADER_BYTES = 17;
    private static final int CACHED_SCHEMAS = 1000;

    private record Use(String topic, Schema schema) {}

    private final Cache<Use, byte[]> prefixes = new SynchronizedCache<>(new LRUCache<>(CACHED_SCHEMAS));
    private final Cache<String, GenericDatumReader<Object>> readers = new SynchronizedCache<>(new LRUCache<>(CACHED_SCHEMAS));
    private Registry registry;
    private AvroData mapping;
    private String part;
    private String strategy;

    @Override
    public String version() {
        return "1";
    }

    @Override
    public ConfigDef config() {
        return Settings.definition();
    }

    @Override
    public void configure(Map<String, ?> values, boolean isKey) {
        Settings settings = new Settings(values);
        part = isKey ? "key" : "value";
        strategy = Settings.simpleName(settings.getString(part + Settings.STRATEGY));
        registry = new Registry(settings);

        mapping = new AvroData(new AvroDataConfig(values));
        setOption("ignoreDefaultForNullables", settings.getBoolean(Settings.KEEP_NULL));
        setOption("scrubInvalidNames", settings.getBoolean(Settings.SCRUB));
    }

    /** AvroData implements these options but offers no setting for them. Its version is pinned by a checksum. */
    private void setOption(String name, boolean value) {
        try {
            Field option = AvroData.class.getDeclaredField(name);
            option.setAccessible(true);
            option.setBoolean(mapping, value);
        } catch (ReflectiveOperationException e) {
            throw new ConnectException("This version of AvroData lacks the option " + name, e);
        }
    }

    @Override
    public byte[] fromConnectData(String topic, org.apache.kafka.connect.data.Schema connectSchema, Object value) {
        if (value == null) {
            return null;
        }

        try {
            Schema schema = mapping.fromConnectSchema(connectSchema);
            Object datum = mapping.fromConnectData(connectSchema, value);
            if (datum instanceof NonRecordContainer<?> container) {
                datum = container.getValue();
            }

            ByteArrayOutputStream out = new ByteArrayOutputStream(256);
            out.write(prefix(new Use(topic, schema)));
            if (schema.getType() == Schema.Type.BYTES) {
                out.write(Utils.toArray((ByteBuffer) datum));
            } else {
                new GenericDatumWriter<>(schema).write(datum, EncoderFactory.get().directBinaryEncoder(out, null));
            }
            return out.toByteArray();
        } catch (SchemaParseException e) {
            throw new DataException("Cannot write a " + part + " of " + topic + " as Avro: " + e.getMessage() + Settings.NAMES_ADVICE, e);
        } catch (IOException | AvroRuntimeException e) {
            throw new DataException("Cannot write a " + part + " of " + topic + " as Avro: " + e, e);
        }
    }

    private byte[] prefix(Use use) {
        byte[] prefix = prefixes.get(use);
        if (prefix == null) {
            prefix = ByteBuffer.allocate(PREFIX_BYTES).putInt(1, registry.id(subject(use), use.schema())).array();
            prefixes.put(use, prefix);
        }
        return prefix;
    }

    private String subject(Use use) {
        if (strategy.equals("TopicNameStrategy")) {
            return use.topic() + "-" + part;
        }

        Schema named = use.schema();
        if (named.isUnion() && named.isNullable() && named.getTypes().size() == 2) {
            named = named.getTypes().get(1 - named.getIndexNamed("null"));
        }
        if (named.getType() != Schema.Type.RECORD) {
            throw new DataException(strategy + " needs a record, but a " + part + " of " + use.topic() + " is " + named.getType());
        }
        return strategy.equals("RecordNameStrategy") ? named.getFullName() : use.topic() + "-" + named.getFullName();
    }

    @Override
    public SchemaAndValue toConnectData(String topic, Headers headers, byte[] bytes) {
        Header header = headers == null ? null : headers.lastHeader("__" + part + "_schema_id");
        if (header == null || bytes == null) {
            return toConnectData(topic, bytes);
        }

        byte[] id = header.value();
        if (id == null || id.length != GUID_HEADER_BYTES || id[0] != 1) {
            throw new DataException("The header " + header.key() + " in " + topic + " is not the GUID of a schema");
        }
        ByteBuffer guid = ByteBuffer.wrap(id);
        return read(topic, "/schemas/guids/" + new UUID(guid.getLong(1), guid.getLong(9)), bytes, 0);
    }

    @Override
    public SchemaAndValue toConnectData(String topic, byte[] bytes) {
        if (bytes == null) {
            return SchemaAndValue.NULL;
        }
        if (bytes.length < PREFIX_BYTES || bytes[0] != 0) {
            throw new DataException("A " + part + " of " + topic + " does not begin with a schema's id. Check " + part + ".converter");
        }

        // Each context of the registry has ids of its own, and the subject tells which one is meant.
        String query = strategy.equals("TopicNameStrategy") ? "?subject=" + Registry.escape(topic + "-" + part) : "";
        return read(topic, "/schemas/ids/" + ByteBuffer.wrap(bytes).getInt(1) + query, bytes, PREFIX_BYTES);
    }

    private SchemaAndValue read(String topic, String schemaPath, byte[] bytes, int start) {
        try {
            GenericDatumReader<Object> reader = readers.get(schemaPath);
            if (reader == null) {
                reader = new GenericDatumReader<>(registry.schema(schemaPath));
                readers.put(schemaPath, reader);
            }

            SchemaAndValue data = mapping.toConnectData(reader.getSchema(), decode(reader, bytes, start));
            return data == null ? SchemaAndValue.NULL : data;
        } catch (IOException | AvroRuntimeException | IndexOutOfBoundsException | UnsupportedOperationException | StackOverflowError e) {
            throw new DataException("Cannot read a " + part + " of " + topic + " with the schema " + schemaPath + ": " + e, e);
        }
    }

    private static Object decode(GenericDatumReader<Object> reader, byte[] bytes, int start) throws IOException {
        if (reader.getSchema().getType() == Schema.Type.BYTES) {
            return Arrays.copyOfRange(bytes, start, bytes.length);
        }

        // Avro allocates whatever a length claims. Skipping the datum first keeps a damaged one from exhausting the heap.
        BinaryDecoder decoder = DecoderFactory.get().binaryDecoder(bytes, start, bytes.length - start, null);
        GenericDatumReader.skip(reader.getSchema(), decoder);
        if (!decoder.isEnd()) {
            throw new IOException("there are bytes after the datum");
        }
        return reader.read(null, DecoderFactory.get().binaryDecoder(bytes, start, bytes.length - start, decoder));
    }
}
