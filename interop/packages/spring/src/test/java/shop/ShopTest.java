// SPDX-License-Identifier: Apache-2.0
package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;

import gregor.kafka.Gregor;
import gregor.kafka.StoredRecord;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.ContextConfiguration;

// The three classes run in the order of their names.
@SpringBootTest(properties = "shop.brokers=${spring.embedded.kafka.brokers}")
@ContextConfiguration(initializers = GregorKafka.class)
abstract class ShopTest {
    static Gregor first;

    @Autowired
    Gregor gregor;
}

class Step1Test extends ShopTest {
    @Test
    void theListenerBillsOnce(@Value("${shop.brokers}") String brokers) {
        first = gregor;
        assertEquals(gregor.bootstrapServers(), brokers);

        gregor.loseResponse("Produce");
        gregor.produce("orders", "order-7");
        gregor.waitUntilConsumed("billing", "orders");
        gregor.waitForFaults();
        assertEquals(List.of("order-7"), gregor.records("invoices").stream().map(StoredRecord::text).toList());
    }
}

@DirtiesContext
class Step2Test extends ShopTest {
    @Test
    void theCachedContextKeepsItsBroker() {
        assertSame(first, gregor);
        assertEquals(1, gregor.records("invoices").size());
    }
}

class Step3Test extends ShopTest {
    @Test
    void theBrokerEndsWithItsContext() {
        assertNotSame(first, gregor);
        assertFalse(ProcessHandle.of(first.pid()).isPresent());
    }
}
