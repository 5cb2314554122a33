// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/** A record to produce. Text is written as UTF-8. Each method returns a changed copy. */
public final class NewRecord {
    private final Fields fields;
    private final List<Fields> headers;

    private NewRecord(Fields fields, List<Fields> headers) {
        this.fields = fields;
        this.headers = headers;
    }

    /** Returns a record with this value. By default, the key decides the partition, and the time is now. */
    public static NewRecord of(byte[] value) {
        return new NewRecord(Fields.NONE.with("value", value), List.of());
    }

    /** Returns a record with this value. */
    public static NewRecord of(String value) {
        return of(bytes(value));
    }

    /** Sets the key. */
    public NewRecord key(byte[] key) {
        return new NewRecord(fields.with("key", key), headers);
    }

    /** Sets the key. */
    public NewRecord key(String key) {
        return key(bytes(key));
    }

    /** Adds a header. */
    public NewRecord header(String key, byte[] value) {
        Fields header = Fields.NONE.with("key", key).with("value", value);
        return new NewRecord(fields, Stream.concat(headers.stream(), Stream.of(header)).toList());
    }

    /** Adds a header. */
    public NewRecord header(String key, String value) {
        return header(key, bytes(value));
    }

    /** Sets the time. */
    public NewRecord timestamp(Instant time) {
        return new NewRecord(fields.with("timestamp_ms", time.toEpochMilli()), headers);
    }

    /** Sets the partition. */
    public NewRecord partition(int partition) {
        return new NewRecord(fields.with("partition", partition), headers);
    }

    Fields fields() {
        return fields.with("headers", headers);
    }

    private static byte[] bytes(String text) {
        return text == null ? null : text.getBytes(UTF_8);
    }
}
