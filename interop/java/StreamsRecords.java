// SPDX-License-Identifier: Apache-2.0

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import java.lang.reflect.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.MessageUtil;
import org.apache.kafka.coordinator.group.generated.*;

// StreamsRecords is GroupRecords for streams groups. With the arguments 1 and 8 it prints
// internal/broker/coord/group/record/testdata/streams.jsonl.
public final class StreamsRecords {
    static final Set<String> NULLABLE = Set.of("setInstanceId", "setRackId", "setUserEndpoint", "setAssignmentEpochs", "setLastAssignmentConfigs");
    static Random random;

    public static void main(String[] args) throws Exception {
        random = new Random(Long.parseLong(args[0]));
        for (int n = Integer.parseInt(args[1]); n > 0; n--) {
            for (short id : new short[] {17, 19, 20, 21, 22, 23}) {
                var type = CoordinatorRecordType.fromId(id);
                var key = (ApiMessage) make(type.newRecordKey().getClass());
                var value = (ApiMessage) make(type.newRecordValue().getClass());
                var line = JsonNodeFactory.instance.objectNode();
                line.put("key", HexFormat.of().formatHex(MessageUtil.toCoordinatorTypePrefixedBytes(key)));
                line.set("keyFields", CoordinatorRecordJsonConverters.writeRecordKeyAsJson(key));
                line.put("value", HexFormat.of().formatHex(MessageUtil.toVersionPrefixedBytes((short) 0, value)));
                line.set("valueFields", CoordinatorRecordJsonConverters.writeRecordValueAsJson(value, (short) 0));
                System.out.writeBytes((line + "\n").getBytes(StandardCharsets.UTF_8));
            }
        }
    }

    // make returns a random value, in which some fields keep their defaults.
    static Object make(Type type) throws Exception {
        if (type == String.class) return "\u00fc" + random.nextInt(100);
        if (type == byte.class) return (byte) random.nextInt();
        if (type == short.class || type == Short.class) return (short) random.nextInt();
        if (type == int.class || type == Integer.class) return random.nextInt(65536);
        if (type == long.class) return random.nextLong();
        if (type instanceof ParameterizedType list) {
            List<Object> all = new ArrayList<>();
            for (int n = random.nextInt(3); n > 0; n--) all.add(make(list.getActualTypeArguments()[0]));
            return all;
        }
        Object struct = ((Class<?>) type).getConstructor().newInstance();
        Method[] methods = struct.getClass().getMethods();
        Arrays.sort(methods, Comparator.comparing(Method::getName));
        for (Method m : methods) {
            if (!m.getName().startsWith("set") || random.nextInt(6) == 0) continue;
            m.invoke(struct, NULLABLE.contains(m.getName()) && random.nextInt(3) == 0 ? null : make(m.getGenericParameterTypes()[0]));
        }
        return struct;
    }
}
