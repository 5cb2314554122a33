// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Scripts take the place of the program here. */
class ConnectionTest {
    private static Connection connect(String script, Duration grace) throws IOException {
        return new Connection(new ProcessBuilder("bash", "-c", script).start(), grace);
    }

    @Test
    void aLongStopAtABreakpointDoesNotKillTheProgram() throws IOException {
        // The signal stops all threads of this JVM, as a debugger does.
        Connection connection = connect("""
                read; sleep 0.1; kill -STOP $PPID; sleep 4; kill -CONT $PPID; sleep 0.1
                echo '{"id":1,"result":{"node":7}}'; read""", Duration.ofSeconds(4));
        assertEquals(7, connection.call("leader", Fields.NONE).number("node"));
        connection.kill();
    }

    @Test
    void recordsMayContainLineEndsButMustBeComplete() throws IOException {
        Connection connection = connect("""
                read; printf '{"id":1,"result":{},"packed_bytes":3}\\n\\n{\\n'
                read; printf '{"id":2,"result":{},"packed_bytes":3}\\nab'""", Duration.ofMinutes(1));
        assertArrayEquals(new byte[] {'\n', '{', '\n'}, connection.callPacked("records", Fields.NONE, Packed.pack()));
        GregorException cut = assertThrows(GregorException.class, () -> connection.callPacked("records", Fields.NONE, Packed.pack()));
        assertEquals("crashed", cut.kind());
    }

    @Test
    void aHungProgramIsKilled() throws IOException {
        Connection connection = connect("read; read", Duration.ZERO);
        assertEquals("crashed", assertThrows(GregorException.class, () -> connection.call("leader", Fields.NONE)).kind());
        assertFalse(ProcessHandle.of(connection.pid()).isPresent());
    }
}
