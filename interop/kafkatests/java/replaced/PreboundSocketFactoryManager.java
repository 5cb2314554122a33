// SPDX-License-Identifier: Apache-2.0

package org.apache.kafka.common.test;

import gregor.Ports;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.server.ServerSocketFactory;

/** Kafka's class of this name binds sockets in advance, which another process cannot take over. This one only chooses the ports. */
public class PreboundSocketFactoryManager implements AutoCloseable {
    /** The ports of one node, by listener. */
    public static final class NodePorts implements ServerSocketFactory {
        public final Map<String, Integer> ports = new ConcurrentHashMap<>();

        int port(String listener) { return ports.computeIfAbsent(listener, name -> Ports.next()); }

        @Override
        public ServerSocketChannel openServerSocket(String listener, InetSocketAddress address, int backlog, int buffer)
                throws IOException {
            return INSTANCE.openServerSocket(listener, new InetSocketAddress(address.getAddress(), port(listener)), backlog, buffer);
        }
    }

    private final Map<Integer, NodePorts> nodes = new ConcurrentHashMap<>();

    private NodePorts node(int id) { return nodes.computeIfAbsent(id, k -> new NodePorts()); }

    public ServerSocketFactory getOrCreateSocketFactory(int node) { return node(node); }

    public int getOrCreatePortForListener(int node, String listener) { return node(node).port(listener); }

    public void swapPortsForListener(int first, int second, String listener, int portOfFirst, int portOfSecond) {
        node(first).ports.put(listener, portOfSecond);
        node(second).ports.put(listener, portOfFirst);
    }

    @Override
    public void close() { }
}
