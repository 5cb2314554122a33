// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.util.List;

/** A committed record of a topic. The key and the value can be null. As they are arrays, {@code equals} ignores their content. */
public record StoredRecord(byte[] key, byte[] value, List<Header> headers, Instant timestamp, int partition, long offset) {
    /** A header, whose value can be null. */
    public record Header(String key, byte[] value) {
        /** Returns the value, decoded as UTF-8. */
        public String text() {
            return decode(value);
        }
    }

    /** Returns the value, decoded as UTF-8. */
    public String text() {
        return decode(value);
    }

    /** Returns the key, decoded as UTF-8. */
    public String keyText() {
        return decode(key);
    }

    @Override
    public String toString() {
        return keyText() + "=" + text() + " at offset " + offset + " of partition " + partition;
    }

    static StoredRecord from(Json json) {
        List<Header> headers = json.get("headers").elements().stream()
                .map(header -> new Header(header.get("key").text(), header.bytes("value"))).toList();
        return new StoredRecord(json.bytes("key"), json.bytes("value"), headers,
                Instant.ofEpochMilli(json.number("timestamp_ms")), (int) json.number("partition"), json.number("offset"));
    }

    private static String decode(byte[] bytes) {
        return bytes == null ? null : new String(bytes, UTF_8);
    }
}
