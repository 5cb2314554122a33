// SPDX-License-Identifier: Apache-2.0
package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.fail;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import gregor.kafka.Gregor;
import gregor.kafka.Gregor.GroupOffset;
import gregor.kafka.StoredRecord;
import gregor.kafka.spring.EmbeddedGregor;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.core.env.Environment;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** The classes and their tests run in the order of their names. Exactly those tests must fail whose names contain MustFail. */
@SpringBootTest(properties = {"shop.brokers=${spring.embedded.kafka.brokers}", "shop.input=orders"})
@EmbeddedGregor(topics = {"${shop.input}", "${shop.output:invoices}"})
@TestMethodOrder(MethodOrderer.MethodName.class)
abstract class ShopTest {
    static Gregor first;

    @Autowired
    Gregor gregor;

    List<String> bill(String order) {
        gregor.produce("orders", order);
        gregor.waitUntilConsumed("billing", "orders");
        return gregor.records("invoices").stream().map(StoredRecord::text).sorted().toList();
    }
}

class Step1Test extends ShopTest {
    @Test
    void aContextHasTheBeansAndProperties(@Value("${shop.brokers}") String brokers, @Autowired EmbeddedKafkaBroker broker) {
        first = gregor;
        assertEquals(List.of(brokers, brokers), List.of(gregor.bootstrapServers(), broker.getBrokersAsString()));
        assertEquals(Set.of("orders", "invoices"), broker.getTopics());
        gregor.waitForGroup("billing", 1);
        assertEquals(List.of(new GroupOffset("orders", 0, null, 0, null), new GroupOffset("orders", 1, null, 0, null)),
                gregor.offsets("billing"));
    }

    @Test
    void anUnusedFaultMustFail() {
        gregor.onTopic("invoices").times(-1).fail("Produce", "TOPIC_AUTHORIZATION_FAILED");
    }

    @Test
    void assertionMustFail() {
        gregor.onTopic("invoices").times(-1).fail("Produce", "INVALID_RECORD");
        fail("the first failure");
    }

    @Test
    void assumptionsSkipTheTest() {
        gregor.onTopic("invoices").times(-1).loseRequest("Produce");
        assumeTrue(false);
    }

    @Test
    void earlierFaultsHaveEnded() {
        assertEquals(List.of("order-7"), bill("order-7"));
    }

    @Test
    void theListenerGoesOnAfterAReset() {
        gregor.reset();
        assertEquals(List.of("order-8"), bill("order-8"));
        assertEquals(new GroupOffset("orders", 0, 2L, 2, 0L), gregor.offsets("billing").get(0));
    }

    @Nested
    class ClearedAfterwards {
        @Test
        void theFaultNeedNotHit() {
            assertSame(first, gregor);
            gregor.loseRequest("DeleteAcls");
        }

        @AfterEach
        void clear() {
            gregor.clearFaults();
        }
    }
}

class Step2LastingFaultTest extends ShopTest {
    @Test
    void aFaultThatHasHitEndsWithItsClass() {
        gregor.onTopic("invoices").times(-1).fail("Produce", "NOT_ENOUGH_REPLICAS");
        gregor.produce("orders", "order-9");
        gregor.waitForFaults();
    }
}

@SpringJUnitConfig(Object.class)
@EmbeddedGregor
class Step2OtherContextTest {
    @Test
    void anotherContextHasAnotherBroker(@Autowired Gregor gregor) {
        assertNotSame(ShopTest.first, gregor);
        assertEquals(gregor.bootstrapServers(), System.getProperty("spring.embedded.kafka.brokers"));
    }
}

class Step3Test extends ShopTest {
    @Test
    void aCachedContextKeepsItsBroker(@Autowired Environment environment) {
        assertSame(first, gregor);
        assertEquals(gregor.bootstrapServers(), environment.getProperty("spring.kafka.bootstrap-servers"));
        assertEquals(List.of("order-8", "order-9", "order-99"), bill("order-99"));
    }

    @Test
    @DirtiesContext
    void anUnusedFaultInADirtyContextMustFail() {
        gregor.loseRequest("CreateAcls");
    }

    @Test
    void theBrokerEndsWithItsContext() {
        assertNotSame(first, gregor);
        assertFalse(ProcessHandle.of(first.pid()).isPresent());
    }
}
