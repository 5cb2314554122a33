// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;

/** The form in which records follow a line of JSON as raw bytes. docs/reference/test-broker.md describes the layout. */
final class Packed {
    /** Stands for a null, and for the default of a partition or a time. */
    static final int ABSENT = -1;
    /** Stands for a negative partition or time, which the program must refuse and not mistake for the default. */
    static final int REFUSED = -2;
    /** The size of a record's partition, offset, time and number of headers. */
    static final int RECORD_PREFIX_BYTES = 24;

    /** The key and the value of a record or of a header. Both can be null. */
    record Pair(byte[] key, byte[] value) {
        static Pair read(ByteBuffer in) {
            int keyLength = in.getInt();
            int valueLength = in.getInt();
            return new Pair(take(in, keyLength), take(in, valueLength));
        }

        long size() {
            return 2L * Integer.BYTES + Math.max(0, length(key)) + Math.max(0, length(value));
        }

        void write(ByteBuffer out) {
            out.putInt(length(key)).putInt(length(value));
            if (key != null) {
                out.put(key);
            }
            if (value != null) {
                out.put(value);
            }
        }
    }

    private Packed() { }

    static byte[] pack(NewRecord... records) {
        long size = 0;
        for (NewRecord record : records) {
            size += record.packedSize();
        }
        ByteBuffer out = ByteBuffer.allocate(Math.toIntExact(size)).order(ByteOrder.LITTLE_ENDIAN);
        for (NewRecord record : records) {
            record.pack(out);
        }
        return out.array();
    }

    /** Reads items until the bytes end. */
    static <T> List<T> unpack(byte[] packed, Function<ByteBuffer, T> readItem) {
        List<T> items = new ArrayList<>();
        ByteBuffer in = ByteBuffer.wrap(packed).order(ByteOrder.LITTLE_ENDIAN);
        while (in.hasRemaining()) {
            items.add(readItem.apply(in));
        }
        return Collections.unmodifiableList(items);
    }

    private static int length(byte[] bytes) {
        return bytes == null ? ABSENT : bytes.length;
    }

    private static byte[] take(ByteBuffer in, int length) {
        if (length == ABSENT) {
            return null;
        }
        byte[] bytes = new byte[length];
        in.get(bytes);
        return bytes;
    }
}
