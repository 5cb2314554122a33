// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** Exchanges lines of JSON with {@code gregor test-broker}. Any thread may call it. Once the program has ended, every call fails. */
final class Connection {
    /** The program ends each command at its timeout. It counts as hung only this long after the longest timeout that it was given. */
    private static final long GRACE_MS = 90_000;
    private static final int LOG_LENGTH = 16_384;

    private final Process process;
    private final AtomicLong ids = new AtomicLong();
    private final AtomicLong longestTimeoutMs = new AtomicLong();
    private final Map<Long, CompletableFuture<Json>> waiting = new ConcurrentHashMap<>();
    private final AtomicBoolean stopping = new AtomicBoolean();
    private final StringBuffer log = new StringBuffer();
    /** Completes with null when the program has ended, and all its output is read. */
    private final CompletableFuture<Json> end;

    Connection(Process process) {
        this.process = process;
        end = read(process.inputReader(UTF_8), this::receive).thenCombine(read(process.errorReader(UTF_8), this::log), (a, b) -> null);
    }

    long pid() {
        return process.pid();
    }

    /** Returns the result of a command. */
    Json call(String command, Fields fields) {
        try {
            return exchange(command, fields);
        } catch (GregorException e) {
            throw stopping.get() ? new GregorException("invalid", command + ": the broker has been closed") : e;
        }
    }

    /** Ends the program. The first call throws an exception if the program had crashed. */
    void stop() {
        try {
            // A test that has run out of time is interrupted, and cannot wait for a response.
            if (!stopping.getAndSet(true) && !Thread.currentThread().isInterrupted()) {
                exchange("stop", Fields.NONE);
            }
        } finally {
            kill();
        }
    }

    /** The program has no files, so nothing is gained by waiting for its own exit. This leaves its output to the readers. */
    int kill() {
        process.toHandle().destroyForcibly();
        return process.onExit().join().exitValue();
    }

    private Json exchange(String command, Fields fields) {
        for (String name : new String[] {"timeout_ms", "default_timeout_ms"}) {
            longestTimeoutMs.accumulateAndGet(Long.parseLong(fields.values().getOrDefault(name, "0")), Math::max);
        }
        long id = ids.incrementAndGet();
        CompletableFuture<Json> pending = new CompletableFuture<>();
        waiting.put(id, pending);

        Json response = null;
        try {
            send(fields.with("id", id).with("command", command));
            response = pending.applyToEither(end, json -> json).get(longestTimeoutMs.get() + GRACE_MS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new GregorException("failed", command + " was interrupted");
        } catch (ExecutionException | TimeoutException e) {
            log("There was no response to " + command + ", so the program is killed.");
        }
        if (response == null) {
            throw new GregorException("crashed", "gregor test-broker has ended with status " + kill() + ". The end of its log:\n" + log);
        }
        if (response.get("error").get("kind").text() != null) {
            throw new GregorException(response.get("error").get("kind").text(), response.get("error").get("message").text());
        }
        return response.get("result");
    }

    private synchronized void send(Fields command) {
        try {
            process.getOutputStream().write((command + "\n").getBytes(UTF_8));
            process.getOutputStream().flush();
        } catch (IOException e) {
            kill(); // It has probably ended already. The call fails when the log is complete.
        }
    }

    private void receive(String line) {
        try {
            Json response = Json.parse(line);
            waiting.remove(response.number("id")).complete(response);
        } catch (RuntimeException e) {
            log("The program is killed after unexpected output: " + line);
            kill();
        }
    }

    private void log(String line) {
        log.append(line + "\n").delete(0, Math.max(0, log.length() - LOG_LENGTH));
    }

    private static CompletableFuture<Void> read(BufferedReader lines, Consumer<String> consumer) {
        Executor daemon = task -> {
            Thread thread = new Thread(task, "gregor");
            thread.setDaemon(true); // A broker that nobody closes must not keep the JVM alive.
            thread.start();
        };
        return CompletableFuture.runAsync(() -> lines.lines().forEach(consumer), daemon);
    }
}
