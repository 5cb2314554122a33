// SPDX-License-Identifier: Apache-2.0
import org.testcontainers.utility.DockerImageName;

public class Program {
    public static void main(String[] args) throws Exception {
        // The lines of the guide go here.
    }

    static void runTests(String brokers) throws Exception {
        if (new ProcessBuilder(System.getenv("ROUND_TRIP"), brokers).inheritIO().start().waitFor() != 0) {
            throw new IllegalStateException("no round trip through " + brokers);
        }
    }
}
