// SPDX-License-Identifier: Apache-2.0

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.function.Consumer;

/** Logs each line of its input with Log4j2 and Logback, to the loggers that the arguments name. It echoes empty lines. */
public class LogLines {
    public static void main(String[] names) throws Exception {
        Consumer<String> log = line -> {};
        for (String name : names) {
            if (name.startsWith("log4j")) {
                log = log.andThen(org.apache.logging.log4j.LogManager.getLogger(name)::info);
            } else {
                log = log.andThen(org.slf4j.LoggerFactory.getLogger(name)::info);
            }
        }

        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            if (line.isEmpty()) {
                System.out.println();
            } else {
                log.accept(line);
            }
        }
    }
}
