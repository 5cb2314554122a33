// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A JSON value of a response. The JDK has no JSON, and a library could clash with the application's version of it.
 * The text is that of a string, a number or a boolean, and otherwise null.
 */
record Json(String text, List<Json> elements, Map<String, Json> fields) {
    private static final Json NULL = new Json(null, List.of(), Map.of());

    // The program writes valid JSON, so commas and colons can be skipped. Possessive quantifiers need no stack for a long string.
    private static final Pattern TOKEN = Pattern.compile("\\G[\\s,:]*+(\"(?:[^\"\\\\]++|\\\\.)*+\"|[-+.\\w]++|[\\[\\]{}])");
    private static final Pattern ESCAPE = Pattern.compile("\\\\(u....|.)");

    /** Throws IllegalArgumentException if the line is incomplete. */
    static Json parse(String line) {
        Matcher tokens = TOKEN.matcher(line);
        return value(next(tokens), tokens);
    }

    /** Returns a field. A missing field is like one that is null. */
    Json get(String name) {
        return fields.getOrDefault(name, NULL);
    }

    long number(String name) {
        return Long.parseLong(get(name).text);
    }

    Long numberOrNull(String name) {
        return get(name).text == null ? null : Long.valueOf(get(name).text);
    }

    private static Json value(String first, Matcher tokens) {
        if (!first.equals("{") && !first.equals("[")) {
            return first.equals("null") ? NULL : new Json(first.startsWith("\"") ? unquote(first) : first, List.of(), Map.of());
        }
        Json json = new Json(null, new ArrayList<>(), new HashMap<>());
        for (String token = next(tokens); !token.equals("}") && !token.equals("]"); token = next(tokens)) {
            if (first.equals("{")) {
                json.fields.put(value(token, tokens).text, value(next(tokens), tokens));
            } else {
                json.elements.add(value(token, tokens));
            }
        }
        return json;
    }

    private static String next(Matcher tokens) {
        if (!tokens.find()) {
            throw new IllegalArgumentException("the line is not JSON");
        }
        return tokens.group(1);
    }

    private static String unquote(String token) {
        return ESCAPE.matcher(token.substring(1, token.length() - 1)).replaceAll(escape -> {
            String code = escape.group(1);
            int c = code.length() > 1 ? Integer.parseInt(code.substring(1), 16) : "\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(code));
            return Matcher.quoteReplacement(String.valueOf((char) c));
        });
    }
}
