// SPDX-License-Identifier: Apache-2.0

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.fail;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import gregor.kafka.Gregor;
import gregor.kafka.GregorExtension;
import java.io.IOException;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;

/** Exactly those tests must fail whose names contain MustFail. */
@ExtendWith(GregorExtension.class)
@TestMethodOrder(MethodOrderer.MethodName.class)
class FaultsTest {
    @Test
    void anUnusedFaultMustFail(Gregor gregor) {
        gregor.loseRequest("Produce");
    }

    @Test
    void assertionMustFail(Gregor gregor) {
        gregor.loseRequest("Fetch");
        Thread.currentThread().interrupt();
        fail("the first failure");
    }

    @Test
    void aSkippedTestStaysSkipped(Gregor gregor) {
        gregor.loseRequest("Produce");
        assumeTrue(false);
    }

    @Test
    void aTestCanCloseItsBroker(Gregor gregor) {
        gregor.close();
    }

    @Nested
    class Shared {
        @BeforeAll
        static void share(Gregor gregor) { }

        @Test
        void aSharedBrokersUnusedFaultMustFail(Gregor gregor) {
            gregor.loseRequest("ApiVersions");
        }

        @Test
        void theFaultHasEnded(Gregor gregor) throws IOException {
            assertEquals(0, GregorTest.askVersions(gregor.bootstrapServers()));
        }
    }

    @Nested
    class FaultsOfAClass {
        @BeforeAll
        static void inject(Gregor gregor) {
            gregor.times(-1).fail("ApiVersions", "INVALID_REQUEST");
        }

        @RepeatedTest(2)
        void theyLastForAllTests(Gregor gregor) throws IOException {
            assertEquals(42, GregorTest.askVersions(gregor.bootstrapServers()));
        }
    }
}
