// SPDX-License-Identifier: Apache-2.0

package gregor;

import java.io.*;
import java.lang.reflect.Method;
import java.util.*;
import java.util.concurrent.*;
import org.junit.platform.commons.annotation.Testable;
import org.junit.platform.commons.support.*;

/**
 * Runs test classes of Kafka, and writes one row for each test to OUT/results.tsv. It does not judge the results.
 *
 * <pre>Runner OUT THREADS CLASS[,OPTION]...#METHOD-REGEXP ...</pre>
 *
 * The options are described in classes.txt. OUT also keeps the traces, settings and logs of the tests that fail.
 */
public final class Runner {
    public static void main(String[] args) throws Exception {
        File out = new File(args[0]);
        ExecutorService pool = Executors.newFixedThreadPool(Integer.parseInt(args[1]));
        PrintStream results = new PrintStream(new FileOutputStream(new File(out, "results.tsv")), true);
        ReusedKeys.install();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> end(1)));

        List<Future<?>> jobs = new ArrayList<>();
        for (String arg : Arrays.copyOfRange(args, 2, args.length)) {
            String[] classAndMethods = arg.split("#", 2);
            List<String> words = List.of(classAndMethods[0].split(","));
            Class<?> type = Class.forName(words.get(0), false, Runner.class.getClassLoader());
            Set<String> options = Set.copyOf(words.subList(1, words.size()));
            List<Method> methods = tests(type).stream().filter(m -> m.getName().matches(classAndMethods[1])).toList();
            if (!options.contains("whole")) {
                for (Method m : methods) {
                    jobs.add(pool.submit(new Job(type, List.of(m), options, new File(out, type.getName() + "." + m.getName()), results)));
                }
            } else if (!methods.isEmpty()) {
                jobs.add(pool.submit(new Job(type, methods, options, new File(out, type.getName()), results)));
            }
        }

        int status = 0;
        for (Future<?> job : jobs) {
            try {
                job.get();
            } catch (ExecutionException e) {
                e.printStackTrace();
                status = 1;
            }
        }
        end(status);
    }

    /** Kafka's shutdown hooks can wait for ever, so the JVM halts. */
    private static void end(int status) {
        ProcessHandle.current().children().forEach(ProcessHandle::destroyForcibly);
        Runtime.getRuntime().halt(status);
    }

    /** Unit tests in a class of cluster tests say nothing about a broker, and are left out. */
    private static List<Method> tests(Class<?> type) {
        boolean hasClusterTests = Arrays.stream(type.getDeclaredMethods()).anyMatch(Runner::isClusterTest);
        return ReflectionSupport.findMethods(type,
            m -> AnnotationSupport.isAnnotated(m, Testable.class) && (!hasClusterTests || isClusterTest(m)),
            HierarchyTraversalMode.TOP_DOWN);
    }

    private static boolean isClusterTest(Method m) {
        return Arrays.stream(m.getAnnotations()).anyMatch(a -> a.annotationType().getSimpleName().startsWith("ClusterTe"));
    }
}
