// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/** A record to produce. Text is written as UTF-8. Each method returns a changed copy. */
public final class NewRecord {
    private final Packed.Pair content;
    private final List<Packed.Pair> headers;
    private final long timestampMs;
    private final int partition;

    private NewRecord(Packed.Pair content, List<Packed.Pair> headers, long timestampMs, int partition) {
        this.content = content;
        this.headers = headers;
        this.timestampMs = timestampMs;
        this.partition = partition;
    }

    /** Returns a record with this value. By default, the key decides the partition, and the time is now. */
    public static NewRecord of(byte[] value) {
        return new NewRecord(new Packed.Pair(null, copy(value)), List.of(), Packed.ABSENT, Packed.ABSENT);
    }

    /** Returns a record with this value. */
    public static NewRecord of(String value) {
        return of(bytes(value));
    }

    /** Sets the key. */
    public NewRecord key(byte[] key) {
        return new NewRecord(new Packed.Pair(copy(key), content.value()), headers, timestampMs, partition);
    }

    /** Sets the key. */
    public NewRecord key(String key) {
        return key(bytes(key));
    }

    /** Adds a header. */
    public NewRecord header(String key, byte[] value) {
        Packed.Pair header = new Packed.Pair(bytes(key), copy(value));
        return new NewRecord(content, Stream.concat(headers.stream(), Stream.of(header)).toList(), timestampMs, partition);
    }

    /** Adds a header. */
    public NewRecord header(String key, String value) {
        return header(key, bytes(value));
    }

    /** Sets the time. */
    public NewRecord timestamp(Instant time) {
        long given = time.toEpochMilli();
        return new NewRecord(content, headers, given < 0 ? Packed.REFUSED : given, partition);
    }

    /** Sets the partition. */
    public NewRecord partition(int partition) {
        return new NewRecord(content, headers, timestampMs, partition < 0 ? Packed.REFUSED : partition);
    }

    long packedSize() {
        long size = Packed.RECORD_PREFIX_BYTES + content.size();
        for (Packed.Pair header : headers) {
            size += header.size();
        }
        return size;
    }

    void pack(ByteBuffer out) {
        out.putInt(partition).putLong(Packed.ABSENT).putLong(timestampMs).putInt(headers.size());
        content.write(out);
        for (Packed.Pair header : headers) {
            header.write(out);
        }
    }

    /** The caller may reuse its array before the record is sent. */
    private static byte[] copy(byte[] bytes) {
        return bytes == null ? null : bytes.clone();
    }

    private static byte[] bytes(String text) {
        return text == null ? null : text.getBytes(UTF_8);
    }
}
