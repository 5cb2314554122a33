// SPDX-License-Identifier: Apache-2.0

import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.StringDeserializer;

// ShareWorker is a share consumer as share_groups_test.go describes it.
public final class ShareWorker {
    public static void main(String[] args) {
        Map<String, Object> config = new HashMap<>();
        config.put("share.acknowledgement.mode", "explicit");
        config.put("bootstrap.servers", args[0]);
        config.put("group.id", args[1]);
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[2]));
            while (true) {
                try {
                    work(consumer);
                } catch (RetriableException e) {
                    System.err.println(e);
                }
            }
        }
    }

    static void work(KafkaShareConsumer<String, String> consumer) {
        List<ConsumerRecord<String, String>> finished = new ArrayList<>();
        for (var r : consumer.poll(Duration.ofMillis(200))) {
            print("delivered", r);
            if (r.value().equals("release") || r.value().equals("retry") && r.deliveryCount().get() == 1) {
                consumer.acknowledge(r, AcknowledgeType.RELEASE);
            } else {
                consumer.acknowledge(r, r.value().equals("reject") ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT);
                finished.add(r);
            }
        }
        consumer.commitSync(Duration.ofSeconds(10)).forEach((partition, error) -> finished.stream()
            .filter(r -> error.isEmpty() && r.partition() == partition.partition()).forEach(r -> print("confirmed", r)));
    }

    static void print(String step, ConsumerRecord<String, String> r) {
        System.out.println("{\"library\":\"java\",\"step\":\"" + step + "\",\"p\":" + r.partition()
            + ",\"o\":" + r.offset() + ",\"count\":" + r.deliveryCount().get() + "}");
    }
}
