// SPDX-License-Identifier: Apache-2.0

package gregor;

import static java.util.concurrent.CompletableFuture.completedFuture;

import java.io.File;
import java.util.*;
import java.util.function.BiFunction;
import java.util.stream.*;
import kafka.cluster.Partition;
import kafka.raft.KafkaRaftManager;
import kafka.server.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.message.MetadataResponseData.*;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.requests.ListOffsetsRequest;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.controller.*;
import org.apache.kafka.coordinator.group.GroupCoordinator;
import org.apache.kafka.image.loader.MetadataLoader;
import org.apache.kafka.metadata.*;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.LogManager;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import scala.Option;

/** The views of a node's metadata, partitions and logs. They answer from requests to Gregor, and from its directories. */
public final class ServerViews {
    private final Node node;
    private MetadataResponseData last = new MetadataResponseData(); // A stopped node keeps what it knew.

    public ServerViews(Node node) { this.node = node; }

    public KRaftMetadataCache metadataCache() {
        return view(KRaftMetadataCache.class, (method, args) -> switch (method) {
            case "numPartitions" -> topic(args[0]).map(t -> t.partitions().size());
            case "getLeaderAndIsr" -> partition(args[0], (int) args[1])
                .map(p -> new LeaderAndIsr(p.leaderId(), p.leaderEpoch(), p.isrNodes(), LeaderRecoveryState.RECOVERED, 0));
            case "contains" -> (args[0] instanceof TopicPartition p ? partition(p.topic(), p.partition()) : topic(args[0])).isPresent();
            case "hasAliveBroker" -> broker((int) args[0]).isPresent();
            case "isBrokerFenced" -> broker((int) args[0]).isEmpty();
            case "getAliveBrokerNodes" -> brokers().toList();
            case "getAliveBrokerNode" -> broker((int) args[0]);
            case "getPartitionLeaderEndpoint" -> partition(args[0], (int) args[1]).flatMap(p -> broker(p.leaderId()));
            case "getPartitionReplicaEndpoints" -> replicaBrokers((TopicPartition) args[0]);
            case "getTopicId" -> topicIds().getOrDefault(args[0], Uuid.ZERO_UUID);
            case "getAllTopics" -> topicIds().keySet();
            case "topicNamesToIds" -> topicIds();
            case "getTopicMetadata" -> metadata().topics().stream().filter(t -> ((Set<?>) args[0]).contains(t.name())).toList();
            default -> null;
        });
    }

    public Controller controller() {
        return view(Controller.class, (method, args) -> switch (method) {
            case "isActive" -> node.config.quorumConfig().voters().size() == 1 ? true : null;
            case "waitForReadyBrokers" -> completedFuture(null); // Their start has waited for that.
            case "findAllTopicIds" -> completedFuture(topicIds());
            case "findTopicIds" -> completedFuture(
                topicIds().entrySet().stream().collect(Collectors.toMap(e -> e.getKey(), e -> ResultOrError.of(e.getValue()))));
            default -> null;
        });
    }

    /** Tests wait for metadata by comparing the end of this log with the offset of the loader. A pause does that here. */
    public KafkaRaftManager<?> raftManager() {
        RaftLog log = view(RaftLog.class, (method, args) -> {
            Utils.sleep(200);
            return method.equals("endOffset") ? new LogOffsetMetadata(1) : null;
        });
        return view(KafkaRaftManager.class, (method, args) -> method.equals("raftLog") ? log : null);
    }

    public MetadataLoader loader() {
        return view(MetadataLoader.class, (method, args) -> method.equals("lastAppliedOffset") ? Long.MAX_VALUE : null);
    }

    public kafka.network.SocketServer socketServer() {
        return view(kafka.network.SocketServer.class, (method, args) -> switch (method) {
            case "boundPort" -> node.port(((ListenerName) args[0]).value());
            case "config" -> node.config;
            default -> null;
        });
    }

    public KafkaApis apis() {
        return view(KafkaApis.class, (method, args) -> switch (method) {
            case "authorizerPlugin" -> SecurityViews.authorizer(node);
            case "quotas" -> SecurityViews.quotas(node);
            case "metadataCache" -> metadataCache();
            case "brokerId" -> node.config.nodeId();
            case "isConsumerGroupProtocolEnabled" -> node.config.getList("group.coordinator.rebalance.protocols").contains("consumer");
            default -> null;
        });
    }

    public GroupCoordinator groupCoordinator() {
        return view(GroupCoordinator.class,
            (method, args) -> method.equals("groupMetadataTopicConfigs") ? Map.of("cleanup.policy", "compact") : null);
    }

    public LogManager logManager() {
        return view(LogManager.class, (method, args) -> switch (method) {
            case "getLog" -> args.length > 1 && (boolean) args[1] ? null : log(args[0]);
            case "liveLogDirs" -> node.config.logDirs().stream().map(File::new).toList();
            default -> null;
        });
    }

    public ReplicaManager replicaManager() {
        return view(ReplicaManager.class, (method, args) -> switch (method) {
            case "onlinePartition" -> Option.apply(replica((TopicPartition) args[0]).orElse(null));
            case "localLog", "getLog" -> Option.apply(log(args[0]).orElse(null));
            case "localLogOrException" -> log(args[0]).orElseThrow();
            case "logManager" -> logManager();
            case "metadataCache" -> metadataCache();
            default -> null;
        });
    }

    private Optional<Partition> replica(TopicPartition name) {
        int id = node.config.nodeId();
        return partition(name.topic(), name.partition()).filter(p -> node.brokerRuns() && p.replicaNodes().contains(id))
            .map(p -> view(Partition.class, (method, args) -> switch (method) {
                case "isLeader" -> p.leaderId() == id;
                case "leaderIdIfLocal" -> Option.apply(p.leaderId() == id ? id : null);
                case "getLeaderEpoch" -> p.leaderEpoch();
                case "leaderReplicaIdOpt" -> Option.apply(p.leaderId());
                case "leaderLogIfLocal" -> Option.apply(p.leaderId() == id ? log(name).orElse(null) : null);
                default -> null;
            }));
    }

    private Optional<UnifiedLog> log(Object partition) {
        return node.config.logDirs().stream().map(d -> new File(d, partition.toString()).getAbsoluteFile()).filter(File::exists).findFirst()
            .map(dir -> view(UnifiedLog.class, (method, args) -> switch (method) {
                case "dir" -> dir;
                case "numberOfSegments" -> dir.list((parent, name) -> name.endsWith(".log")).length;
                case "config" -> logConfig(((TopicPartition) partition).topic());
                case "parentDir" -> dir.getParent();
                case "logStartOffset" -> offset((TopicPartition) partition, ListOffsetsRequest.EARLIEST_TIMESTAMP);
                case "logEndOffset" -> offset((TopicPartition) partition, ListOffsetsRequest.LATEST_TIMESTAMP);
                default -> null;
            }));
    }

    private LogConfig logConfig(String topic) {
        var resource = new DescribeConfigsRequestData.DescribeConfigsResource().setResourceType(ConfigResource.Type.TOPIC.id())
            .setResourceName(topic).setConfigurationKeys(null);
        DescribeConfigsResponseData response = node.call(new DescribeConfigsRequestData().setResources(List.of(resource)));
        return new LogConfig(response.results().get(0).configs().stream().filter(c -> c.value() != null)
            .collect(Collectors.toMap(c -> c.name(), c -> c.value())));
    }

    private Long offset(TopicPartition name, long timestamp) {
        var partition = new ListOffsetsRequestData.ListOffsetsPartition().setPartitionIndex(name.partition()).setTimestamp(timestamp);
        var topic = new ListOffsetsRequestData.ListOffsetsTopic().setName(name.topic()).setPartitions(List.of(partition));
        var request = new ListOffsetsRequestData().setReplicaId(ListOffsetsRequest.DEBUGGING_REPLICA_ID).setTopics(List.of(topic));

        var answer = node.<ListOffsetsResponseData>call(request).topics().get(0).partitions().get(0);
        return answer.errorCode() == 0 ? answer.offset() : null;
    }

    private <T> T view(Class<T> type, BiFunction<String, Object[], Object> answers) { return View.of(node, type, answers); }

    private MetadataResponseData metadata() {
        if (node.runs()) last = node.anyBroker().call(new MetadataRequestData().setTopics(null));
        return last;
    }

    private Optional<MetadataResponseTopic> topic(Object name) { return Optional.ofNullable(metadata().topics().find((String) name)); }

    private Optional<MetadataResponsePartition> partition(Object topic, int index) {
        return topic(topic).flatMap(t -> t.partitions().stream().filter(p -> p.partitionIndex() == index).findFirst());
    }

    private Map<String, Uuid> topicIds() { return metadata().topics().stream().collect(Collectors.toMap(t -> t.name(), t -> t.topicId())); }

    private Stream<org.apache.kafka.common.Node> brokers() {
        return metadata().brokers().stream().map(b -> new org.apache.kafka.common.Node(b.nodeId(), b.host(), b.port(), b.rack()));
    }

    private Optional<org.apache.kafka.common.Node> broker(int id) { return brokers().filter(b -> b.id() == id).findFirst(); }

    private Map<Integer, org.apache.kafka.common.Node> replicaBrokers(TopicPartition name) {
        List<Integer> replicas = partition(name.topic(), name.partition()).map(p -> p.replicaNodes()).orElse(List.of());
        return brokers().filter(b -> replicas.contains(b.id())).collect(Collectors.toMap(b -> b.id(), b -> b));
    }
}
