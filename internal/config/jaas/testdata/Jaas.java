// SPDX-License-Identifier: Apache-2.0
// Writes kafka-4.4.txt: settings, and what Kafka reads in them.
//   java -cp 'libs/*' Jaas.java >kafka-4.4.txt

import java.util.Map;
import java.util.TreeMap;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.JaasContext;

public class Jaas {
    static String quoted(String s) {
        StringBuilder b = new StringBuilder("\"");
        for (char c : s.toCharArray())
            b.append(c < ' ' || c > '~' || c == '"' || c == '\\' ? String.format("\\u%04x", (int) c) : String.valueOf(c));
        return b.append('"').toString();
    }

    public static void main(String[] args) {
        String plain = "org.apache.kafka.common.security.plain.PlainLoginModule ";
        String[] options = {
            "username=\"admin\" password=\"secret\" user_admin=\"secret\" user_al-1.x=\"b\";",
            "username=admin password='it''s';", "username='a' password=\"it's\" ;", "a=\"x\"\n b = \"y\" ; // the end",
            "/* c */ a=b // more\n c=d;", "a=\"/* no comment */\" b=\"//\";", "a=b/c\n;", "a=b / c=d;\n;",
            "a=\"q\\\"q\" b=\"back\\\\slash\" c=\"\\101\\1012\\7\\477\\8\\t\\n\\x\";", "\"user_a b\"=\"c\" 'user_x=y,z'=\"d\";",
            "a=12;", "a=-;", "a=-x;", "a=x-1;", "a=1x;", "a=.;", "a=\"12\";", "a=;", "a;", "a=b", "a=\"b", "a=\"b;", "a=\"b\";;", "",
            ";", "a=b;" + plain + "required;", "a=\"\";", "a=\u00e9\u4e2d b=\"\u00e9\u4e2d\";", "a=b$c_d;", "a=b@c;", "a==b;", "a=b,c=d;",
            "a=b a=c;", "A=1a;", "a=b /* never closed", "a=\"b\"c=\"d\";", "user_=\"x\";", "a=\u0085;", "a=b-;", "a=b--c..d;", "a=b#c;"
        };
        for (String o : options)
            print(plain + "required " + o);
        for (String flag : new String[] {"Required", "optional", "\"sufficient\"", "requisite", "must", "", "12"})
            print(plain + flag + " a=b;");
        for (String text : new String[] {"", " ", "// nothing", plain.trim(), plain.trim() + ";", "; ", "\"" + plain.trim() + "\" required;"})
            print(text);
    }

    static void print(String text) {
        StringBuilder out = new StringBuilder();
        try {
            Map<String, ?> configs = Map.of("sasl.jaas.config", new Password(text));
            for (Map.Entry<String, ?> e : new TreeMap<>(JaasContext.loadClientContext(configs).configurationEntries().get(0).getOptions()).entrySet())
                out.append(' ').append(quoted(e.getKey())).append('=').append(quoted(e.getValue().toString()));
        } catch (Exception e) {
            out.append(" refused");
        }
        System.out.println(quoted(text) + "\t" + out.toString().trim());
    }
}
