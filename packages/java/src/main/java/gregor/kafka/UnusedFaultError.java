// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

/** Fails a test whose fault has hit no request. The message lists the requests that the application has sent instead. */
public final class UnusedFaultError extends AssertionError {
    private static final long serialVersionUID = 1;

    UnusedFaultError(String message) {
        super(message);
    }
}
