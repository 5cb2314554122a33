// SPDX-License-Identifier: Apache-2.0
package gregor.kafka.spring;

import gregor.kafka.Gregor;
import gregor.kafka.GregorExtension;
import java.util.Optional;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.support.AbstractTestExecutionListener;
import org.springframework.util.ClassUtils;

/**
 * Adds the report to a failure and checks the faults, for tests whose application context has a broker from {@link EmbeddedGregor}. It
 * is one of Spring's default listeners.
 *
 * <p>Closing the broker cannot check the faults, because a cached context outlives its tests, and Spring only logs the exceptions of a
 * bean that it destroys. This listener has the lowest precedence, so it sees the end of a test before {@code @DirtiesContext} does.
 */
public final class GregorTestExecutionListener extends AbstractTestExecutionListener {
    @Override
    public void afterTestMethod(TestContext test) {
        brokerOf(test).ifPresent(gregor -> GregorExtension.endTest(gregor, test.getTestException()));
    }

    /** Spring decides which classes share a context, so a fault must not outlast its class. */
    @Override
    public void afterTestClass(TestContext test) {
        brokerOf(test).ifPresent(gregor -> {
            try {
                GregorExtension.endTest(gregor, null);
            } finally {
                if (!ClassUtils.isInnerClass(test.getTestClass())) {
                    gregor.clearFaults();
                }
            }
        });
    }

    private static Optional<Gregor> brokerOf(TestContext test) {
        boolean isAnnotated = TestContextAnnotationUtils.hasAnnotation(test.getTestClass(), EmbeddedGregor.class);
        if (!isAnnotated || !test.hasApplicationContext()) {
            return Optional.empty();
        }
        return Optional.of(test.getApplicationContext().getBean(GregorContextCustomizerFactory.GREGOR_BEAN, Gregor.class));
    }
}
