// SPDX-License-Identifier: Apache-2.0

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.function.Supplier;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.types.RawTaggedField;
import org.apache.kafka.coordinator.common.runtime.CoordinatorRecord;
import org.apache.kafka.coordinator.group.GroupCoordinatorRecordSerde;
import org.apache.kafka.coordinator.group.generated.*;
import org.apache.kafka.server.common.ApiMessageAndVersion;

// GroupRecords writes random records of consumer groups with Kafka's classes, for the golden file of
// internal/broker/coord/group/record. It prints a line of JSON for each record: key and value in hexadecimal
// digits, and the fields of both as kafka-dump-log prints them. A tombstone has no value.
public final class GroupRecords {
    static Random random;

    public static void main(String[] args) {
        random = new Random(Long.parseLong(args[0]));
        for (int n = Integer.parseInt(args[1]); n > 0; n--) {
            String g = text(), name = text();
            print(new ConsumerGroupMetadataKey().setGroupId(g), new ConsumerGroupMetadataValue()
                .setEpoch(random.nextInt()).setMetadataHash(random.nextBoolean() ? 0 : random.nextLong()));
            print(new ConsumerGroupPartitionMetadataKey().setGroupId(g), new ConsumerGroupPartitionMetadataValue()
                .setTopics(list(GroupRecords::topic)));
            print(new ConsumerGroupMemberMetadataKey().setGroupId(g).setMemberId(name), member());
            print(new ConsumerGroupTargetAssignmentMetadataKey().setGroupId(g), new ConsumerGroupTargetAssignmentMetadataValue()
                .setAssignmentEpoch(random.nextInt()).setAssignmentTimestamp(random.nextBoolean() ? 0 : random.nextLong()));
            print(new ConsumerGroupTargetAssignmentMemberKey().setGroupId(g).setMemberId(name),
                new ConsumerGroupTargetAssignmentMemberValue().setTopicPartitions(list(() -> {
                    var t = new ConsumerGroupTargetAssignmentMemberValue.TopicPartition().setTopicId(id()).setPartitions(list(random::nextInt));
                    tag(t.unknownTaggedFields(), 0);
                    return t;
                })));
            print(new ConsumerGroupCurrentMemberAssignmentKey().setGroupId(g).setMemberId(name),
                new ConsumerGroupCurrentMemberAssignmentValue().setMemberEpoch(random.nextInt()).setPreviousMemberEpoch(random.nextInt())
                    .setState((byte) random.nextInt()).setAssignedPartitions(list(GroupRecords::partitions))
                    .setPartitionsPendingRevocation(list(GroupRecords::partitions)));
            print(new ConsumerGroupRegularExpressionKey().setGroupId(g).setRegularExpression(name),
                new ConsumerGroupRegularExpressionValue().setTopics(list(GroupRecords::text)).setVersion(random.nextLong())
                    .setTimestamp(random.nextLong()));
        }
    }

    static ApiMessage member() {
        var m = new ConsumerGroupMemberMetadataValue().setInstanceId(nullable()).setRackId(nullable()).setClientId(text())
            .setClientHost(text()).setSubscribedTopicNames(list(GroupRecords::text)).setSubscribedTopicRegex(nullable())
            .setRebalanceTimeoutMs(random.nextInt()).setServerAssignor(nullable());
        if (random.nextBoolean()) {
            var c = new ConsumerGroupMemberMetadataValue.ClassicMemberMetadata().setSessionTimeoutMs(random.nextInt())
                .setSupportedProtocols(list(() -> new ConsumerGroupMemberMetadataValue.ClassicProtocol().setName(text())
                    .setMetadata(bytes())));
            tag(c.unknownTaggedFields(), 0);
            m.setClassicMemberMetadata(c);
        }
        return m;
    }

    static ConsumerGroupPartitionMetadataValue.TopicMetadata topic() {
        return new ConsumerGroupPartitionMetadataValue.TopicMetadata().setTopicId(id()).setTopicName(text())
            .setNumPartitions(random.nextInt()).setPartitionMetadata(list(() ->
                new ConsumerGroupPartitionMetadataValue.PartitionMetadata().setPartition(random.nextInt()).setRacks(list(GroupRecords::text))));
    }

    static ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions partitions() {
        var t = new ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions().setTopicId(id()).setPartitions(list(random::nextInt))
            .setAssignmentEpochs(random.nextBoolean() ? null : list(random::nextInt));
        tag(t.unknownTaggedFields(), 1);
        return t;
    }

    static void print(ApiMessage key, ApiMessage value) {
        tag(value.unknownTaggedFields(), 1);
        var record = random.nextInt(8) == 0 ? CoordinatorRecord.tombstone(key)
            : CoordinatorRecord.record(key, new ApiMessageAndVersion(value, (short) 0));
        var serde = new GroupCoordinatorRecordSerde();
        ObjectNode line = new ObjectNode(JsonNodeFactory.instance);
        line.put("key", HexFormat.of().formatHex(serde.serializeKey(record)));
        line.set("keyFields", CoordinatorRecordJsonConverters.writeRecordKeyAsJson(key));
        if (record.value() != null) {
            line.put("value", HexFormat.of().formatHex(serde.serializeValue(record)));
            line.set("valueFields", CoordinatorRecordJsonConverters.writeRecordValueAsJson(value, (short) 0));
        }
        System.out.writeBytes((line + "\n").getBytes(StandardCharsets.UTF_8));
    }

    // tag adds a field that a later release might write.
    static void tag(List<RawTaggedField> fields, int lowest) {
        if (random.nextInt(4) == 0) {
            fields.add(new RawTaggedField(lowest + random.nextInt(200), bytes()));
        }
    }

    static Uuid id() {
        return new Uuid(random.nextLong(), random.nextLong());
    }

    static byte[] bytes() {
        byte[] b = new byte[random.nextInt(6)];
        random.nextBytes(b);
        return b;
    }

    static String nullable() {
        return random.nextBoolean() ? null : text();
    }

    static String text() {
        String[] parts = {"", "a", "group-7", "<&>\"", "\u00fc\u4e16\ud83d\ude00", "m".repeat(130), "[a-z]+\\.log"};
        return parts[random.nextInt(parts.length)];
    }

    static <T> List<T> list(Supplier<T> next) {
        List<T> all = new ArrayList<>();
        for (int n = random.nextInt(4); n > 0; n--) {
            all.add(next.get());
        }
        return all;
    }
}
