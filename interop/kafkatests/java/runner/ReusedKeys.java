// SPDX-License-Identifier: Apache-2.0

package gregor;

import java.io.*;
import java.nio.file.*;
import java.security.*;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Making RSA keys costs more than most tests. So all tests get the same few keys in turn, which are kept in the folder gregor.keys.
 * There are enough of them for each broker and each kind of client of a test to have its own.
 */
public final class ReusedKeys extends KeyPairGeneratorSpi {
    private record Slot(int bits, int number) { }

    private static final int KEYS = 12;
    private static final Map<Slot, KeyPair> MADE = new ConcurrentHashMap<>();
    private int bits = 2048;

    static void install() {
        Provider provider = new Provider("ReusedKeys", "1", "RSA keys that tests share") { };
        provider.put("KeyPairGenerator.RSA", ReusedKeys.class.getName());
        Security.insertProviderAt(provider, 1);
    }

    @Override
    public void initialize(int bits, SecureRandom random) { this.bits = bits; }

    @Override
    public KeyPair generateKeyPair() {
        return MADE.computeIfAbsent(new Slot(bits, Job.CURRENT.get().keysUsed.getAndIncrement() % KEYS), ReusedKeys::load);
    }

    private static KeyPair load(Slot slot) {
        Path file = Path.of(System.getProperty("gregor.keys"), slot.bits() + "-" + slot.number());
        try {
            if (!Files.exists(file)) generate(slot.bits(), file);
            try (ObjectInputStream in = new ObjectInputStream(Files.newInputStream(file))) {
                return (KeyPair) in.readObject();
            }
        } catch (GeneralSecurityException | IOException | ClassNotFoundException e) {
            throw new IllegalStateException(e);
        }
    }

    private static void generate(int bits, Path file) throws GeneralSecurityException, IOException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA", "SunRsaSign");
        generator.initialize(bits);

        Path unfinished = Files.createTempFile(Files.createDirectories(file.getParent()), "new", "");
        try (ObjectOutputStream out = new ObjectOutputStream(Files.newOutputStream(unfinished))) {
            out.writeObject(generator.generateKeyPair());
        }
        Files.move(unfinished, file, StandardCopyOption.ATOMIC_MOVE); // Another JVM may be reading.
    }
}
