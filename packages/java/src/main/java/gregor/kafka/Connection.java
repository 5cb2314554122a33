// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/** Exchanges lines of JSON with {@code gregor test-broker}. Any thread may call it. Once the program has ended, every call fails. */
final class Connection {
    private static final long STEP_MS = 500;
    private static final int LOG_LENGTH = 16_384;
    private static final byte[] NO_RECORDS = {};

    /** A line of the program, and the records that follow it. */
    private record Response(Json line, byte[] packed) { }

    private final Process process;
    /** The program ends each command at its timeout. It counts as hung only this long after the longest timeout that it was given. */
    private final Duration grace;
    private final AtomicLong ids = new AtomicLong();
    private final AtomicLong longestTimeoutMs = new AtomicLong();
    private final Map<Long, CompletableFuture<Response>> waiting = new ConcurrentHashMap<>();
    private final AtomicBoolean stopping = new AtomicBoolean();
    private final StringBuffer log = new StringBuffer();
    /** Completes with null when the program has ended, and all its output is read. */
    private final CompletableFuture<Response> end;

    Connection(Process process, Duration grace) {
        this.process = process;
        this.grace = grace;
        end = read(this::receiveAll).thenCombine(read(() -> process.errorReader(UTF_8).lines().forEach(this::log)), (_, _) -> null);
    }

    long pid() {
        return process.pid();
    }

    /** Returns the result of a command. */
    Json call(String command, Fields fields) {
        return exchangeUnlessClosed(command, fields, NO_RECORDS).line().get("result");
    }

    /** Sends packed records with a command, and returns those of its response. */
    byte[] callPacked(String command, Fields fields, byte[] packed) {
        return exchangeUnlessClosed(command, fields.with("packed_bytes", packed.length), packed).packed();
    }

    boolean isStopped() {
        return stopping.get();
    }

    /** Ends the program. The first call throws an exception if the program had crashed, or if a fault has hit no request. */
    void stop() {
        try {
            if (!stopping.getAndSet(true)) {
                despiteInterrupt(() -> exchange("stop", Fields.NONE, NO_RECORDS).line());
            }
        } finally {
            kill();
        }
    }

    /** A test that has run out of time ends with its thread interrupted, but still needs its report and the check of its faults. */
    static Json despiteInterrupt(Supplier<Json> command) {
        boolean interrupted = Thread.interrupted();
        try {
            return command.get();
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** The program has no files, so nothing is gained by waiting for its own exit. This leaves its output to the readers. */
    int kill() {
        process.toHandle().destroyForcibly();
        return process.onExit().join().exitValue();
    }

    private Response exchangeUnlessClosed(String command, Fields fields, byte[] packed) {
        try {
            return exchange(command, fields, packed);
        } catch (GregorException e) {
            throw stopping.get() ? new GregorException("invalid", command + ": the broker has been closed") : e;
        }
    }

    private Response exchange(String command, Fields fields, byte[] packed) {
        for (String name : new String[] {"timeout_ms", "default_timeout_ms"}) {
            longestTimeoutMs.accumulateAndGet(Long.parseLong(fields.values().getOrDefault(name, "0")), Math::max);
        }
        long id = ids.incrementAndGet();
        CompletableFuture<Response> pending = new CompletableFuture<>();
        waiting.put(id, pending);

        Response response = null;
        try {
            send(fields.with("id", id).with("command", command), packed);
            response = await(pending.applyToEither(end, first -> first));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new GregorException("failed", command + " was interrupted");
        } catch (ExecutionException | TimeoutException _) {
            log("There was no response to " + command + ", so the program is killed.");
        }
        if (response == null) {
            throw new GregorException("crashed", "gregor test-broker has ended with status " + kill() + ". The end of its log:\n" + log);
        }
        Json error = response.line().get("error");
        if (error.get("kind").text() == null) {
            return response;
        }
        if (error.get("kind").text().equals("unused_fault")) {
            throw new UnusedFaultError(error.get("message").text());
        }
        throw new GregorException(error.get("kind").text(), error.get("message").text());
    }

    /**
     * Counts short waits instead of reading the clock. A breakpoint also stops the thread that reads the response, so the time at a
     * breakpoint says nothing about the program, and must count as one step at most.
     */
    private Response await(CompletableFuture<Response> response) throws InterruptedException, ExecutionException, TimeoutException {
        for (long steps = longestTimeoutMs.get() / STEP_MS + grace.toMillis() / STEP_MS; ; steps--) {
            try {
                return response.get(STEP_MS, TimeUnit.MILLISECONDS);
            } catch (TimeoutException e) {
                if (steps <= 0) {
                    throw e;
                }
            }
        }
    }

    private synchronized void send(Fields command, byte[] packed) {
        try {
            process.getOutputStream().write((command + "\n").getBytes(UTF_8));
            process.getOutputStream().write(packed);
            process.getOutputStream().flush();
        } catch (IOException _) {
            kill(); // It has probably ended already. The call fails when the log is complete.
        }
    }

    private void receiveAll() {
        InputStream in = process.getInputStream();
        try {
            for (String line = readLine(in); line != null; line = readLine(in)) {
                receive(line, in);
            }
        } catch (IOException e) {
            log("The program is killed because its output cannot be read: " + e);
            kill();
        }
    }

    /** Returns null at the end of the output. A Reader would also take the records after the line. */
    private static String readLine(InputStream in) throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        for (int b = in.read(); b != '\n'; b = in.read()) {
            if (b < 0) {
                return line.size() == 0 ? null : line.toString(UTF_8);
            }
            line.write(b);
        }
        return line.toString(UTF_8);
    }

    private void receive(String line, InputStream rest) throws IOException {
        try {
            Json json = Json.parse(line);
            Long size = json.numberOrNull("packed_bytes");
            byte[] packed = size == null ? NO_RECORDS : new byte[Math.toIntExact(size)];
            // If the program has ended within the records, the call must fail instead of returning a part of them.
            if (rest.readNBytes(packed, 0, packed.length) == packed.length) {
                waiting.remove(json.number("id")).complete(new Response(json, packed));
            }
        } catch (RuntimeException _) {
            log("The program is killed after unexpected output: " + line);
            kill();
        }
    }

    private void log(String line) {
        log.append(line + "\n").delete(0, Math.max(0, log.length() - LOG_LENGTH));
    }

    private static CompletableFuture<Void> read(Runnable reader) {
        // A broker that nobody closes must not keep the JVM alive.
        return CompletableFuture.runAsync(reader, Thread.ofPlatform().name("gregor").daemon()::start);
    }
}
