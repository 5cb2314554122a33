// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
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

    static StoredRecord unpack(ByteBuffer in) {
        int partition = in.getInt();
        long offset = in.getLong();
        Instant timestamp = Instant.ofEpochMilli(in.getLong());
        Header[] headers = new Header[in.getInt()];
        Packed.Pair content = Packed.Pair.read(in);
        for (int i = 0; i < headers.length; i++) {
            Packed.Pair header = Packed.Pair.read(in);
            headers[i] = new Header(decode(header.key()), header.value());
        }
        return new StoredRecord(content.key(), content.value(), List.of(headers), timestamp, partition, offset);
    }

    private static String decode(byte[] bytes) {
        return bytes == null ? null : new String(bytes, UTF_8);
    }
}
