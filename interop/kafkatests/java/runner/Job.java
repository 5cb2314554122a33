// SPDX-License-Identifier: Apache-2.0

package gregor;

import java.io.*;
import java.lang.reflect.Method;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.regex.*;
import org.apache.kafka.common.utils.Utils;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.*;
import org.junit.platform.launcher.core.*;

/** Runs methods of one test class in turn, and reports their results. The threads that a test starts inherit its job. */
final class Job implements Runnable, TestExecutionListener {
    static final InheritableThreadLocal<Job> CURRENT = new InheritableThreadLocal<>();
    private static final Pattern MISSING_METHOD = Pattern.compile(
        "AbstractMethodError: Receiver class kafka.server.BrokerServer .*? (\\w+)\\("
        + "|NoSuchMethodError: .*kafka.server.\\w+Server.(\\w+)\\(");

    final Class<?> type;
    final Set<String> options;
    final File dir;
    final List<Node> nodes = new CopyOnWriteArrayList<>();
    final Set<String> formattedDirs = ConcurrentHashMap.newKeySet();
    final AtomicInteger keysUsed = new AtomicInteger();

    /** Whether the current test is being torn down. Its nodes are then killed, which is quicker than a clean stop. */
    volatile boolean bodyDone;

    private final List<Method> methods;
    private final PrintStream results;
    private final Map<String, Integer> variants = new HashMap<>();
    private final AtomicReference<String> need = new AtomicReference<>();
    private final AtomicReference<String> nodeFailure = new AtomicReference<>();
    private boolean failed;
    private long began;

    Job(Class<?> type, List<Method> methods, Set<String> options, File dir, PrintStream results) {
        this.type = type;
        this.methods = methods;
        this.options = options;
        this.dir = dir;
        this.results = results;
    }

    /** Records that the test wants something that only Kafka's broker has. If the test fails, its message begins with that. */
    RuntimeException needs(String what) {
        need.compareAndSet(null, what);
        return new UnsupportedOperationException("needs " + what);
    }

    /** Records that a node did not start. Unless the test expects that and passes, no entry can excuse its failure. */
    RuntimeException didNotStart(String why) {
        nodeFailure.compareAndSet(null, why);
        return new IllegalStateException(why);
    }

    @Override
    public void run() {
        CURRENT.set(this);
        dir.mkdirs();
        LauncherDiscoveryRequest request = LauncherDiscoveryRequestBuilder.request()
            .selectors(methods.stream().map(m -> DiscoverySelectors.selectMethod(type, m)).toList())
            .configurationParameter("junit.jupiter.extensions.autodetection.enabled", "true")
            .configurationParameter("junit.jupiter.execution.timeout.mode", "disabled").build();
        // Kafka's own filter would leave out the tests that are marked as new or flaky.
        LauncherFactory.create(LauncherConfig.builder().enablePostDiscoveryFilterAutoRegistration(false).build()).execute(request, this);

        try {
            for (Node node : nodes) node.remove();
            if (!failed) Utils.delete(dir);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void executionStarted(TestIdentifier id) {
        began = System.nanoTime();
        need.set(null);
        nodeFailure.set(null);
        keysUsed.set(0);
        bodyDone = false;
    }

    @Override
    public void executionSkipped(TestIdentifier id, String reason) {
        if (reason.equals(Rules.COUNTED)) report("counted", id, "");
    }

    @Override
    public void executionFinished(TestIdentifier id, TestExecutionResult result) {
        Throwable thrown = result.getThrowable().orElse(null);
        String crash = nodes.stream().map(Node::takeCrash).filter(Objects::nonNull).reduce((first, next) -> first).orElse(null);
        if (thrown == null && crash == null) {
            if (id.isTest()) report("passed", id, "");
            return;
        }

        failed = true;
        String trace = thrown == null ? crash : Utils.stackTrace(thrown);
        keepTrace(id.getDisplayName() + "\n" + trace);
        Matcher missing = MISSING_METHOD.matcher(trace);
        if (missing.find()) needs("the server's " + Objects.requireNonNullElse(missing.group(1), missing.group(2)));

        if (crash != null) {
            report("node-failed", id, crash);
        } else if (nodeFailure.get() != null) {
            report("node-failed", id, nodeFailure.get());
        } else if (result.getStatus() == TestExecutionResult.Status.ABORTED) {
            report("failed", id, "skipped itself: " + thrown.getMessage());
        } else {
            report("failed", id, (need.get() != null ? "needs " + need.get() + "; " : "") + thrown);
        }
    }

    private void keepTrace(String trace) {
        try {
            Files.writeString(new File(dir, "trace").toPath(), trace, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Variants are numbered within their layout of controllers, because Kafka runs the layouts of some tests in random order. */
    private void report(String status, TestIdentifier id, String message) {
        String method = id.getSource().orElse(null) instanceof MethodSource m ? m.getMethodName() : "setUpOrTearDown";
        String layout = Rules.layout(id.getDisplayName());
        int number = variants.merge(method + layout, 1, Integer::sum);
        String variant = layout.isEmpty() ? "" + number : layout + "-" + number;
        String seconds = "" + TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - began);
        String line = message.replaceAll("\\s+", " ");
        String beginning = line.substring(0, Math.min(line.length(), 2000));
        results.println(String.join("\t", status, type.getName(), method, variant, seconds, beginning));
    }
}
