// SPDX-License-Identifier: Apache-2.0

package kafka.server;

import gregor.*;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.metadata.KafkaConfigSchema;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.quota.QuotaFactory.QuotaManagers;
import scala.Option;

/** Takes the place of Kafka's controller, and starts Gregor instead. */
public class ControllerServer {
    private final SharedServer shared;
    private final Node node;
    private final ServerViews views;
    private final CompletableFuture<Integer> port = new CompletableFuture<>();

    public ControllerServer(SharedServer shared, KafkaConfigSchema schema, BootstrapMetadata bootstrap) {
        this.shared = shared;
        node = Node.of(shared);
        node.bootstrap = bootstrap;
        views = new ServerViews(node);
    }

    public void startup() {
        node.startController();
        port.complete(node.controllerPort());
    }

    public void shutdown() { node.stop(false); }
    public void awaitShutdown() { }

    public CompletableFuture<Integer> socketServerFirstBoundPortFuture() { return port; }
    public SharedServer sharedServer() { return shared; }
    public KafkaConfig config() { return shared.controllerConfig(); }
    public String clusterId() { return shared.clusterId(); }

    public kafka.network.SocketServer socketServer() { return views.socketServer(); }
    public Controller controller() { return views.controller(); }
    public kafka.raft.KafkaRaftManager<?> raftManager() { return views.raftManager(); }
    public Option<Plugin<Authorizer>> authorizerPlugin() { return SecurityViews.authorizer(node); }
    public QuotaManagers quotaManagers() { return SecurityViews.quotas(node); }
}
