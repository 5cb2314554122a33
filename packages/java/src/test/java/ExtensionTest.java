// SPDX-License-Identifier: Apache-2.0

import static org.junit.jupiter.api.Assertions.assertEquals;

import gregor.kafka.Gregor;
import gregor.kafka.GregorExtension;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The suite packages runs these tests with JUnit 5 and 6. */
class ExtensionTest {
    @RegisterExtension
    static final GregorExtension KAFKA = new GregorExtension(Gregor.options().seed(7));

    @Test
    void aTestWithoutTheParameterStartsNothing() {
        assertEquals(0, ProcessHandle.current().children().count());
    }

    @AfterAll
    static void allBrokersHaveEnded() {
        assertEquals(0, ProcessHandle.current().children().count());
    }

    @Nested
    class ForEachTest {
        @BeforeEach
        void before(Gregor gregor) {
            assertEquals(0, gregor.produce("orders", "before").offset());
        }

        @RepeatedTest(2)
        void sharesItsBrokerOnlyWithItsOwnMethods(Gregor gregor) {
            assertEquals(1, gregor.produce("orders", "test").offset());
            assertEquals(7, gregor.seed());
        }

        @AfterEach
        void after(Gregor gregor) {
            assertEquals(2, gregor.records("orders").size());
        }
    }

    @Nested
    class ForTheClass {
        @BeforeAll
        static void before(Gregor gregor) {
            gregor.produce("orders", "before");
        }

        @RepeatedTest(2)
        void sharesTheBroker(Gregor gregor, RepetitionInfo repetition) {
            assertEquals(repetition.getCurrentRepetition(), gregor.produce("orders", "test").offset());
        }
    }
}
