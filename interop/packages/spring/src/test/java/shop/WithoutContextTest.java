// SPDX-License-Identifier: Apache-2.0
package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import gregor.kafka.Gregor;
import gregor.kafka.spring.EmbeddedGregor;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.utils.KafkaTestUtils;

@EmbeddedGregor(count = 3, topics = "orders")
class WithoutContextTest {
    private final EmbeddedKafkaBroker broker;

    WithoutContextTest(EmbeddedKafkaBroker broker) {
        this.broker = broker;
    }

    private KafkaConsumer<Integer, String> consumer(String group) {
        return new KafkaConsumer<>(KafkaTestUtils.consumerProps(group, "false", broker));
    }

    @Test
    void springsUtilitiesRead(Gregor gregor) {
        gregor.produce("orders", "old");
        try (var fromStart = consumer("start"); var fromEnd = consumer("end")) {
            broker.consumeFromAnEmbeddedTopic(fromStart, "orders");
            assertEquals("old", KafkaTestUtils.getSingleRecord(fromStart, "orders").value());
            assertEquals(List.of(3, 3), fromStart.partitionsFor("orders").stream().map(p -> p.replicas().length).toList());

            broker.consumeFromAllEmbeddedTopics(fromEnd, true);
            gregor.produce("orders", "new");
            assertEquals("new", KafkaTestUtils.getSingleRecord(fromEnd, "orders").value());
            assertThrows(IllegalStateException.class, () -> broker.consumeFromAnEmbeddedTopic(fromEnd, "missing"));
        }
    }

    @Test
    void topicsCanBeAdded(Gregor gregor) {
        gregor.fail("CreateTopics", "POLICY_VIOLATION"); // It must wait for the application.
        broker.addTopics(new NewTopic("placed", Map.of(0, List.of(3))));
        gregor.clearFaults();
        assertEquals(3, gregor.leader("placed", 0));
        Map<String, Exception> results = broker.addTopicsWithResults("placed", "other");
        assertInstanceOf(TopicExistsException.class, results.get("placed").getCause());
        assertNull(results.get("other"));
        assertThrows(KafkaException.class, () -> broker.addTopics("other"));
    }

    @Test
    void anUnusedFaultWithoutAContextMustFail(Gregor gregor) {
        gregor.loseRequest("DescribeAcls");
    }

    @Nested
    class Plain {
        @Test
        void sharesTheBroker(EmbeddedKafkaBroker inner) {
            assertSame(broker, inner);
        }
    }

    @Nested
    @EmbeddedGregor
    class Annotated {
        @Test
        void hasItsOwnBroker(EmbeddedKafkaBroker inner) {
            assertNotSame(broker, inner);
        }
    }
}
