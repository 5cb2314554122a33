// SPDX-License-Identifier: Apache-2.0

package gregor;

import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.util.function.Supplier;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.utils.Utils;

/** Sends single requests on loopback, without the threads of a client. */
final class Wire {
    static final String PASSWORD = "shim";

    /** Connects, and logs in by PLAIN unless the user is null. */
    static Socket open(int port, String user) throws IOException {
        Socket s = new Socket(InetAddress.getLoopbackAddress(), port);
        s.setTcpNoDelay(true);
        s.setSoTimeout(30_000);
        if (user != null) {
            call(s, new SaslHandshakeRequestData().setMechanism("PLAIN"));
            call(s, new SaslAuthenticateRequestData().setAuthBytes(("\0" + user + "\0" + PASSWORD).getBytes()));
        }
        return s;
    }

    @SuppressWarnings("unchecked")
    static <T extends ApiMessage> T call(Socket s, ApiMessage request) throws IOException {
        ApiKeys key = ApiKeys.forId(request.apiKey());
        RequestHeader header = new RequestHeader(key, key.latestVersion(false), "shim", 1);
        ByteBuffer body = RequestUtils.serialize(header.data(), header.headerVersion(), request, header.apiVersion());
        s.getOutputStream().write(ByteBuffer.allocate(4 + body.remaining()).putInt(body.remaining()).put(body).array());
        DataInputStream in = new DataInputStream(s.getInputStream());
        byte[] response = new byte[in.readInt()];
        in.readFully(response);
        return (T) AbstractResponse.parseResponse(ByteBuffer.wrap(response), header).data();
    }

    /** Passes plain connections on as those of a user. That stands in for a test's Java principal builder. */
    static ServerSocket relay(int from, int to, Supplier<String> user) throws IOException {
        ServerSocket server = new ServerSocket(from, 50, InetAddress.getLoopbackAddress());
        daemon(() -> {
            while (!server.isClosed()) {
                Socket client = null;
                try {
                    client = server.accept();
                    Socket a = client, b = open(to, user.get());
                    a.setTcpNoDelay(true);
                    b.setSoTimeout(0);
                    daemon(() -> copy(a, b));
                    daemon(() -> copy(b, a));
                } catch (IOException e) {
                    Utils.closeQuietly(client, "relayed connection");
                }
            }
        });
        return server;
    }

    private static void copy(Socket from, Socket to) {
        try (from; to) {
            from.getInputStream().transferTo(to.getOutputStream());
        } catch (IOException closed) {
            // Either side may end the connection.
        }
    }

    private static void daemon(Runnable r) {
        Thread t = new Thread(r, "shim-relay");
        t.setDaemon(true);
        t.start();
    }
}
