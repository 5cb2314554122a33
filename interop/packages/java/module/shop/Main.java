// SPDX-License-Identifier: Apache-2.0
package shop;

import gregor.kafka.Gregor;

/** Starts a broker from a named module. */
public class Main {
    public static void main(String[] arguments) {
        Gregor.start().close();
    }
}
