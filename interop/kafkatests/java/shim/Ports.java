// SPDX-License-Identifier: Apache-2.0

package gregor;

import java.io.IOException;
import java.net.*;

/** Hands out ports below those of outgoing connections, so that a port stays free while its node is down. Each JVM has its own range. */
public final class Ports {
    private static final int FIRST = Integer.getInteger("gregor.first.port");
    private static final int COUNT = Integer.getInteger("gregor.ports");
    private static int used;

    public static synchronized int next() {
        for (int attempt = 0; attempt < COUNT; attempt++) {
            int port = FIRST + used++ % COUNT;
            try (Socket probe = new Socket()) {
                probe.setReuseAddress(true);
                probe.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
                return port;
            } catch (IOException taken) {
                // Try the next port.
            }
        }
        throw new IllegalStateException("all " + COUNT + " ports from " + FIRST + " on are taken");
    }
}
