// SPDX-License-Identifier: Apache-2.0

package gregor;

import java.lang.reflect.Method;
import java.util.concurrent.*;
import org.apache.kafka.common.test.junit.ClusterTestExtensions;
import org.junit.jupiter.api.extension.*;

/** The JUnit extension that chooses the variants of a test that run, and limits their time. */
public final class Rules implements ExecutionCondition, InvocationInterceptor {
    static final String COUNTED = "only counted";
    private static final boolean ONLY_COUNT = Boolean.getBoolean("gregor.count");
    private static final boolean SECOND_LAYOUT = Boolean.getBoolean("gregor.second.layout");
    private static final int LIMIT_SECONDS = 300;
    private static final ScheduledExecutorService TIMER = Executors.newScheduledThreadPool(1);

    /** Returns "separate" or "combined" for a variant of a cluster test, and "" for other tests. */
    static String layout(String displayName) {
        if (displayName.contains("Type=Raft-Isolated")) return "separate";
        return displayName.contains("Type=Raft-Combined") ? "combined" : "";
    }

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        String id = context.getUniqueId();
        boolean isTest = id.contains("[method:") || id.contains("[test-template-invocation:");
        if (!isTest) return ConditionEvaluationResult.enabled("");

        if (isSecondLayout(context) != SECOND_LAYOUT) return ConditionEvaluationResult.disabled("the other layout");
        if (Job.CURRENT.get().options.contains("first-variant") && id.matches(".*invocation:#(?!1]).*")) {
            return ConditionEvaluationResult.disabled("a further variant");
        }
        return ONLY_COUNT ? ConditionEvaluationResult.disabled(COUNTED) : ConditionEvaluationResult.enabled("");
    }

    /** The second layout is the variants with combined nodes of a test that also runs with separate controllers. */
    private static boolean isSecondLayout(ExtensionContext context) {
        return layout(context.getDisplayName()).equals("combined")
            && new ClusterTestExtensions().provideTestTemplateInvocationContexts(context.getParent().orElseThrow())
                .anyMatch(variant -> layout(variant.getDisplayName(0)).equals("separate"));
    }

    @Override
    public void interceptTestMethod(Invocation<Void> test, ReflectiveInvocationContext<Method> m, ExtensionContext c) throws Throwable {
        Future<?> limit = TIMER.scheduleAtFixedRate(Thread.currentThread()::interrupt, LIMIT_SECONDS, 10, TimeUnit.SECONDS);
        try {
            test.proceed();
        } finally {
            limit.cancel(false);
            Thread.interrupted();
            Job.CURRENT.get().bodyDone = true;
        }
    }

    @Override
    public void interceptTestTemplateMethod(Invocation<Void> test, ReflectiveInvocationContext<Method> m, ExtensionContext c)
            throws Throwable {
        interceptTestMethod(test, m, c);
    }

    /** The methods setUpClass and tearDownClass of the Scala harness only look for threads, and would find those of other tests. */
    @Override
    public void interceptBeforeAllMethod(Invocation<Void> call, ReflectiveInvocationContext<Method> m, ExtensionContext c)
            throws Throwable {
        if (ONLY_COUNT || m.getExecutable().getName().matches("(setUp|tearDown)Class")) {
            call.skip();
        } else {
            call.proceed();
        }
    }

    @Override
    public void interceptAfterAllMethod(Invocation<Void> call, ReflectiveInvocationContext<Method> m, ExtensionContext c) throws Throwable {
        interceptBeforeAllMethod(call, m, c);
    }
}
