// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

/** The exception of every method of {@link Gregor}. */
public final class GregorException extends RuntimeException {
    private static final long serialVersionUID = 1;

    private final String kind;

    GregorException(String kind, String message) {
        super(message);
        this.kind = kind;
    }

    /** Returns {@code invalid} for a wrong command, {@code timeout}, {@code failed} for a refused one, or {@code crashed}. */
    public String kind() {
        return kind;
    }
}
