// SPDX-License-Identifier: Apache-2.0
package gregor.kafka;

import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** An immutable JSON object of a command. Each value is already in its JSON form. */
record Fields(Map<String, String> values) {
    static final Fields NONE = new Fields(Map.of());
    private static final Pattern NEEDS_ESCAPE = Pattern.compile("[\\p{Cntrl}\"\\\\]");

    Fields with(String name, String text) {
        return withJson(name, text == null ? "null" : quote(text));
    }

    Fields with(String name, long number) {
        return withJson(name, Long.toString(number));
    }

    Fields with(String name, Map<String, String> texts) {
        Map<String, String> quoted = new HashMap<>(texts);
        quoted.replaceAll((_, text) -> quote(text));
        return withJson(name, new Fields(quoted).toString());
    }

    Fields withJson(String name, String json) {
        Map<String, String> more = new HashMap<>(values);
        more.put(name, json);
        return new Fields(more);
    }

    @Override
    public String toString() {
        return values.entrySet().stream().map(e -> quote(e.getKey()) + ":" + e.getValue()).collect(Collectors.joining(",", "{", "}"));
    }

    private static String quote(String text) {
        return '"' + NEEDS_ESCAPE.matcher(text).replaceAll(c -> String.format("\\\\u%04x", (int) c.group().charAt(0))) + '"';
    }
}
