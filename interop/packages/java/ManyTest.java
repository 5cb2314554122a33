// SPDX-License-Identifier: Apache-2.0

import static org.junit.jupiter.api.Assertions.assertEquals;

import gregor.kafka.Gregor;
import gregor.kafka.GregorExtension;
import java.util.stream.IntStream;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

@ExtendWith(GregorExtension.class)
class ManyTest {
    static IntStream numbers() {
        return IntStream.range(0, Integer.parseInt(System.getenv("TESTS")));
    }

    @ParameterizedTest
    @MethodSource("numbers")
    void hasABrokerOfItsOwn(int number, Gregor gregor) {
        assertEquals(0, gregor.produce("orders", "order-" + number).offset());
    }
}
