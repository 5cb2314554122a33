// SPDX-License-Identifier: Apache-2.0

// Mapping writes what Kafka's SslPrincipalMapper answers to the cases in mapping.txt. A line without
// a tab has the rules, each one below it a distinguished name; the answer stands behind the last tab.
//   java -cp "$KAFKA/libs/*" Mapping.java < mapping.txt > new.txt
import java.nio.charset.StandardCharsets;
import java.util.Scanner;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

public class Mapping {
    public static void main(String[] args) {
        SslPrincipalMapper mapper = null;
        Scanner in = new Scanner(System.in, StandardCharsets.UTF_8);
        while (in.hasNextLine()) {
            String[] line = in.nextLine().split("\t", -1);
            String answer;
            if (line[0].isEmpty() && line.length > 1) {
                try {
                    answer = mapper == null ? "invalid" : mapper.getName(line[1]);
                } catch (Exception e) {
                    answer = "error";
                }
                System.out.println("\t" + line[1] + "\t" + answer);
                continue;
            }
            System.out.println(line[0]);
            try {
                mapper = SslPrincipalMapper.fromRules(line[0]);
            } catch (IllegalArgumentException e) {
                mapper = null;
            }
        }
    }
}
