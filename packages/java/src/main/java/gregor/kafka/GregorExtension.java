// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

import java.lang.reflect.Constructor;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolutionException;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.opentest4j.TestAbortedException;

/**
 * Passes a {@link Gregor} to the methods of a test in JUnit 5 or 6. It adds the broker's report to a failure, and fails a
 * test whose fault has hit no request.
 *
 * <p>Each test that has such a parameter gets a new broker, which it shares with its {@code @BeforeEach} and {@code @AfterEach}
 * methods. If a {@code @BeforeAll} method has the parameter, all tests of the class share that broker instead.
 */
public final class GregorExtension implements ParameterResolver, AfterEachCallback, AfterAllCallback {
    private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(GregorExtension.class);

    private final Options options;

    /** Uses the default options, as {@code @ExtendWith} does. */
    public GregorExtension() {
        this(Gregor.options());
    }

    /** Uses other options, for a field with {@code @RegisterExtension}. */
    public GregorExtension(Options options) {
        this.options = options;
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == Gregor.class;
    }

    @Override
    public Gregor resolveParameter(ParameterContext parameter, ExtensionContext context) {
        // JUnit usually calls a constructor in the context of the class, so its tests would share a broker without having asked for it.
        if (parameter.getDeclaringExecutable() instanceof Constructor) {
            throw new ParameterResolutionException("take Gregor as a parameter of a test, or of a @BeforeEach or @BeforeAll method");
        }
        // A store also finds the values of the enclosing contexts.
        ExtensionContext.Store store = context.getStore(NAMESPACE);
        if (store.get(Gregor.class) == null) {
            store.put(Gregor.class, options.start());
        }
        return store.get(Gregor.class, Gregor.class);
    }

    @Override
    public void afterEach(ExtensionContext context) {
        afterAll(context);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        ExtensionContext.Store store = context.getStore(NAMESPACE);
        Gregor used = store.get(Gregor.class, Gregor.class);
        Gregor own = store.remove(Gregor.class, Gregor.class);
        try (own) {
            if (used != null) {
                endTest(used, context.getExecutionException().orElse(null));
            }
        }
    }

    /**
     * Does what every extension must do after a test: it adds the report to the test's failure, and checks the faults. It leaves the
     * broker running. The failure is null if the test has passed so far.
     */
    public static void endTest(Gregor gregor, Throwable failure) {
        if (failure != null && !(failure instanceof TestAbortedException)) {
            Throwable report = new Throwable("the broker's report\n" + gregor.report());
            report.setStackTrace(new StackTraceElement[0]);
            failure.addSuppressed(report); // Build tools and IDEs print it with the stack trace.
        }
        if (gregor.isClosed()) {
            return;
        }

        try {
            gregor.checkFaults();
        } catch (UnusedFaultError e) {
            // A test that has failed or was skipped may have ended before its fault could hit.
            if (failure == null) {
                throw e;
            }
        }
    }
}
