// SPDX-License-Identifier: Apache-2.0

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.*;
import java.time.format.DateTimeFormatter;
import java.util.*;
import org.apache.avro.*;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;

/**
 * Reads lines with a schema, a payload and Gregor's JSON of it. For each it prints whether Avro reads that JSON as the
 * payload's value, and two texts of the value for Gregor to read: Avro's own JSON, and one with decimals and times as strings.
 */
public class AvroValues {
  static final ObjectMapper JSON = new ObjectMapper();

  public static void main(String[] args) throws IOException {
    var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
    for (String line; (line = in.readLine()) != null; ) {
      JsonNode request = JSON.readTree(line);
      Schema schema = new Schema.Parser().parse(request.get("schema").asText());
      var reader = new GenericDatumReader<Object>(schema);
      Object value = reader.read(null, DecoderFactory.get().binaryDecoder(request.get("payload").binaryValue(), null));

      String own = encode(schema, value);
      String typed = JSON.writeValueAsString(typed(schema, value));
      boolean same = means(schema, request.get("json").asText(), own, typed);
      // The encoder drops the sign of a float that is zero. Its JSON is then not that of the value.
      boolean lostSign = own.split("-0\\.0\\b", -1).length != typed.split("-0\\.0\\b", -1).length;
      out.println(JSON.writeValueAsString(Map.of("same", same, "json", lostSign ? "" : own, "typed", typed)));
    }
    out.flush();
  }

  /** Avro's decoder refuses the "NaN" and "Infinity" that its encoder writes. Such values are compared as JSON. */
  static boolean means(Schema schema, String ofGregor, String own, String typed) throws IOException {
    var reader = new GenericDatumReader<Object>(schema);
    try {
      reader.read(null, DecoderFactory.get().jsonDecoder(schema, own));
    } catch (AvroTypeException e) {
      return JSON.readTree(own).equals((a, b) -> a.equals(b) || sameFloat(a, b) ? 0 : 1, JSON.readTree(ofGregor));
    }
    Object value = reader.read(null, DecoderFactory.get().jsonDecoder(schema, ofGregor));
    return typed.equals(JSON.writeValueAsString(typed(schema, value)));
  }

  /** The encoder writes a float with the digits of a double. */
  static boolean sameFloat(JsonNode own, JsonNode other) {
    return own.isDouble() && other.isNumber() && (own.doubleValue() == other.doubleValue() || own.doubleValue() == other.floatValue());
  }

  static String encode(Schema schema, Object value) throws IOException {
    var text = new ByteArrayOutputStream();
    Encoder encoder = EncoderFactory.get().jsonEncoder(schema, text);
    new GenericDatumWriter<Object>(schema).write(value, encoder);
    encoder.flush();
    return text.toString(StandardCharsets.UTF_8);
  }

  static Object typed(Schema schema, Object value) {
    switch (schema.getType()) {
      case UNION:
        Schema branch = schema.getTypes().get(GenericData.get().resolveUnion(schema, value));
        return value == null ? null : Map.of(branch.getFullName(), typed(branch, value));
      case RECORD:
        var fields = new LinkedHashMap<String, Object>();
        schema.getFields().forEach(f -> fields.put(f.name(), typed(f.schema(), ((GenericRecord) value).get(f.pos()))));
        return fields;
      case MAP:
        var entries = new TreeMap<String, Object>();
        ((Map<?, ?>) value).forEach((k, v) -> entries.put(k.toString(), typed(schema.getValueType(), v)));
        return entries;
      case ARRAY:
        var items = new ArrayList<Object>();
        ((List<?>) value).forEach(v -> items.add(typed(schema.getElementType(), v)));
        return items;
      case BYTES:
      case FIXED:
        ByteBuffer bytes = value instanceof GenericFixed ? ByteBuffer.wrap(((GenericFixed) value).bytes()) : ((ByteBuffer) value).duplicate();
        if (schema.getLogicalType() instanceof LogicalTypes.Decimal) {
          return new Conversions.DecimalConversion().fromBytes(bytes, schema, schema.getLogicalType()).toString();
        }
        return StandardCharsets.ISO_8859_1.decode(bytes).toString();
      case STRING:
      case ENUM:
        return value.toString();
      default:
        return schema.getLogicalType() == null ? value : time(schema, (Number) value);
    }
  }

  /** Returns a time in ISO 8601, or the number if that has no text with a year of four digits. */
  static Object time(Schema schema, Number count) {
    String logical = schema.getLogicalType().getName();
    long perSecond = logical.endsWith("millis") ? 1_000L : logical.endsWith("micros") ? 1_000_000L : 1_000_000_000L;
    long n = count.longValue();
    Instant at = Instant.ofEpochSecond(Math.floorDiv(n, perSecond), Math.floorMod(n, perSecond) * (1_000_000_000L / perSecond));
    LocalDateTime local = LocalDateTime.ofInstant(at, ZoneOffset.UTC);

    String text = at.toString();
    if (logical.equals("date")) {
      text = LocalDate.ofEpochDay(n).toString();
    } else if (logical.startsWith("time-")) {
      text = local.toLocalDate().equals(LocalDate.EPOCH) ? DateTimeFormatter.ISO_LOCAL_TIME.format(local) : "-";
    } else if (logical.startsWith("local-")) {
      text = DateTimeFormatter.ISO_LOCAL_DATE_TIME.format(local);
    }
    return Character.isDigit(text.charAt(0)) ? text : count;
  }
}
