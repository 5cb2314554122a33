// SPDX-License-Identifier: Apache-2.0

import org.apache.kafka.connect.storage.StringConverter;

/** Each nested class becomes a jar of its own, which cannot be installed. */
public class Broken {
    public static class Throws extends StringConverter {
        public Throws() {
            throw new IllegalStateException("no licence key");
        }
    }

    public static class Incomplete extends StringConverter {
        final Object library = new Library();
    }

    public static class Greedy extends StringConverter {
        static final byte[] TABLE = new byte[1 << 30];
    }

    public static class Exits extends StringConverter {
        public Exits() {
            System.exit(0);
        }
    }

    public static class Future extends StringConverter {}

    public static class Library {}
}
