// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLockInterruptionException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Starts the program, which it first unpacks from the jar of this system.
 *
 * <p>Unpacking takes longer than a test, so the program stays in a folder that only its user can write. Several JVMs share that
 * folder, possibly with different versions of the program. Each holds the folder's lock from looking for its version until the
 * process runs. So it can delete the other versions, and never starts a file that is half written or just deleted.
 */
final class Program {
    private static final Set<PosixFilePermission> ONLY_OWNER = PosixFilePermissions.fromString("rwx------");
    private static final boolean WINDOWS = System.getProperty("os.name").startsWith("Windows");

    /** The folder from which the program has run, which is tried first. It is a relative path before the first start. */
    private static volatile Path working = Path.of("");
    /** The owner of the files that this JVM creates, or null before the first start. */
    private static volatile UserPrincipal user;

    private Program() { }

    static Process start() {
        String named = System.getenv("GREGOR");
        try {
            return named == null || named.isEmpty() ? startBundled() : new ProcessBuilder(named, "test-broker").start();
        } catch (IOException e) {
            throw new GregorException("failed", e.getMessage() + "; the variable GREGOR names the program, if it is set");
        }
    }

    private static Process startBundled() throws IOException {
        String version = text("META-INF/gregor/version", "the jar of gregor-kafka was not built by release/packages");
        String resources = "META-INF/gregor/" + version + "/" + classifier() + "/";
        String id = text(resources + "id", "the class path has no program for this system: add the dependency gregor:gregor-kafka:"
                + version + " with the classifier " + classifier());

        StringBuilder failures = new StringBuilder("cannot run gregor from any folder; XDG_CACHE_HOME can name another one");
        for (Path folder : folders()) {
            try {
                Process process = startIn(folder, "gregor-" + version + "-" + id + (WINDOWS ? ".exe" : ""), resources + "gregor");
                working = folder;
                return process;
            } catch (ClosedByInterruptException | FileLockInterruptionException _) {
                throw new GregorException("failed", "start was interrupted");
            } catch (IOException e) {
                failures.append("\n").append(folder).append(": ").append(e);
            }
        }
        throw new IOException(failures.toString());
    }

    private static String classifier() {
        String system = System.getProperty("os.name").toLowerCase(Locale.ROOT).split(" ")[0].replace("mac", "osx");
        return system + "-" + System.getProperty("os.arch").replace("amd64", "x86_64").replace("aarch64", "aarch_64");
    }

    /** A user may lack a home, and any of these folders may be read-only or mounted with noexec. */
    private static List<Path> folders() {
        Path cache = Path.of(System.getenv().getOrDefault("XDG_CACHE_HOME", ""), "gregor-kafka");
        Path home = Path.of(System.getProperty("user.home"), ".cache", "gregor-kafka");
        Path temporary = Path.of(System.getProperty("java.io.tmpdir"), "gregor-kafka-" + System.getProperty("user.name"));
        return Stream.of(working, cache, home, temporary.toAbsolutePath()).filter(Path::isAbsolute).distinct().toList();
    }

    private static Process startIn(Path folder, String name, String resource) throws IOException {
        makePrivate(folder);
        Path program = folder.resolve(name);
        // A JVM may ask for a file's lock only once at a time. An interned string is one monitor for all its class loaders.
        synchronized (folder.toString().intern()) {
            try (FileChannel lock = FileChannel.open(folder.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
                lock.lock();
                if (!Files.isExecutable(program)) {
                    unpack(resource, program);
                }
                try {
                    return new ProcessBuilder(program.toString(), "test-broker").start();
                } catch (IOException e) {
                    Files.deleteIfExists(program);
                    throw e;
                }
            }
        }
    }

    private static void makePrivate(Path folder) throws IOException {
        if (WINDOWS) {
            Files.createDirectories(folder); // All these folders are in the user's profile, and inherit its permissions.
            return;
        }
        Files.createDirectories(folder, PosixFilePermissions.asFileAttribute(ONLY_OWNER));
        PosixFileAttributes found = Files.readAttributes(folder, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
        if (!found.isDirectory() || !found.permissions().equals(ONLY_OWNER)) {
            throw new IOException("it is not a folder with the mode 700");
        }
        if (user == null) {
            Path probe = Files.createTempFile(folder, "owner", ""); // A user need not have a name by which to look it up.
            user = Files.getOwner(probe);
            Files.delete(probe);
        }
        if (!found.owner().equals(user)) {
            throw new IOException("it belongs to " + found.owner());
        }
    }

    private static void unpack(String resource, Path program) throws IOException {
        try (DirectoryStream<Path> others = Files.newDirectoryStream(program.getParent(), "gregor-*")) {
            others.forEach(other -> other.toFile().delete()); // Windows keeps a program that is running.
        }
        Path partial = program.resolveSibling("gregor-partial");
        try (InputStream in = open(resource);
                FileChannel out = FileChannel.open(partial, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            in.transferTo(Channels.newOutputStream(out));
            out.force(true);
        }
        partial.toFile().setExecutable(true);
        Files.move(partial, program);
    }

    private static String text(String resource, String ifMissing) throws IOException {
        try (InputStream in = open(resource)) {
            if (in == null) {
                throw new IOException(ifMissing);
            }
            return new String(in.readAllBytes(), UTF_8).strip();
        }
    }

    /** The class loader searches all jars. On the module path, the class itself would search only its own module. */
    private static InputStream open(String resource) {
        return Program.class.getClassLoader().getResourceAsStream(resource);
    }
}
