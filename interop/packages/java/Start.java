// SPDX-License-Identifier: Apache-2.0

import gregor.kafka.Gregor;

/** Uses a broker without JUnit, and never closes it. With an argument, it waits to be killed. */
class Start {
    public static void main(String[] arguments) throws InterruptedException {
        Gregor gregor = Gregor.start();
        gregor.produce("orders", "order-7");
        System.out.println("ready with " + gregor.records("orders").get(0).text());
        if (arguments.length > 0) {
            Thread.sleep(Long.MAX_VALUE);
        }
    }
}
