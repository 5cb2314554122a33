// SPDX-License-Identifier: Apache-2.0

package kafka.server;

import gregor.*;
import java.time.Duration;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.coordinator.group.GroupCoordinator;
import org.apache.kafka.metadata.*;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.quota.QuotaFactory.QuotaManagers;
import org.apache.kafka.storage.internals.log.LogManager;
import scala.Option;

/** Takes the place of Kafka's broker, and starts Gregor instead. */
public class BrokerServer implements KafkaBroker {
    private final SharedServer shared;
    private final Node node;
    private final ServerViews views;

    public BrokerServer(SharedServer shared) {
        this.shared = shared;
        node = Node.of(shared);
        views = new ServerViews(node);
        shared.loader_$eq(views.loader());
    }

    public void startup() { node.startBroker(); }
    public void shutdown() { node.stopBroker(false); }
    public void shutdown(Duration timeout) { node.stopBroker(timeout.toMillis() < 1000); }
    public void awaitShutdown() { }
    public boolean isShutdown() { return !node.brokerRuns(); }
    public BrokerState brokerState() { return node.brokerRuns() ? BrokerState.RUNNING : BrokerState.NOT_RUNNING; }

    public SharedServer sharedServer() { return shared; }
    public KafkaConfig config() { return shared.brokerConfig(); }
    public String clusterId() { return shared.clusterId(); }
    public int boundPort(ListenerName name) { return node.port(name.value()); }

    public kafka.network.SocketServer socketServer() { return views.socketServer(); }
    public KRaftMetadataCache metadataCache() { return views.metadataCache(); }
    public KafkaApis dataPlaneRequestProcessor() { return views.apis(); }
    public ReplicaManager replicaManager() { return views.replicaManager(); }
    public LogManager logManager() { return views.logManager(); }
    public GroupCoordinator groupCoordinator() { return views.groupCoordinator(); }
    public Option<Plugin<Authorizer>> authorizerPlugin() { return SecurityViews.authorizer(node); }
    public DelegationTokenCache tokenCache() { return SecurityViews.tokenCache(node); }
    public CredentialProvider credentialProvider() { return SecurityViews.credentials(node); }
    public QuotaManagers quotaManagers() { return SecurityViews.quotas(node); }
    public Metrics metrics() { return MetricViews.metrics(node); }
}
