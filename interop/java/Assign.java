// SPDX-License-Identifier: Apache-2.0

import java.util.*;
import java.util.stream.Collectors;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.group.api.assignor.*;
import org.apache.kafka.coordinator.group.assignor.*;
import org.apache.kafka.coordinator.group.modern.*;

// Assign lets Kafka's assignors assign the partitions of random groups, for the golden file of
// internal/broker/coord/group/assign. Each group starts without partitions, and changes a few times: members
// and topics come and go. Where Kafka follows the order of hash maps, members and topics are
// ascending here: the maps are sorted, and topic ids are small numbers.
//
// It prints a line of JSON for each assignment. Partitions of a member are [[topic, partition...]...].
// If negative is true, odd topics have ids that are negative numbers.
public final class Assign {
    static final int TOPICS = 11; // sets of ids below 12 are ascending in a HashMap

    record Member(String id, String instance, TreeSet<Integer> topics) {}

    static Uuid id(int topic, boolean negative) {
        return new Uuid(negative && topic % 2 == 1 ? Long.MIN_VALUE : 0, topic);
    }

    public static void main(String[] args) {
        Random random = new Random(Long.parseLong(args[0]));
        for (int n = Integer.parseInt(args[1]); n > 0; n--) {
            group(random);
        }
    }

    static void group(Random random) {
        boolean homogeneous = random.nextBoolean();
        boolean negative = !homogeneous && random.nextInt(3) == 0;
        int[] partitions = random.ints(TOPICS, 1, random.nextBoolean() ? 4 : 17).toArray();
        TreeSet<Integer> common = topics(random);
        TreeMap<String, Member> members = new TreeMap<>();
        Map<String, TreeMap<Uuid, Set<Integer>>> target = new TreeMap<>();
        for (int step = 0; step < 5; step++) {
            for (int n = random.nextInt(step == 0 ? 9 : 3); n >= 0; n--) {
                String id = String.format("m%03d", random.nextInt(1000));
                String instance = random.nextInt(4) == 0 ? "i" + (999 - Integer.parseInt(id.substring(1))) : "";
                members.put(id, new Member(id, instance, homogeneous ? common : topics(random)));
            }
            for (int n = step == 0 ? 0 : random.nextInt(4); n > 0 && members.size() > 1; n--) {
                String gone = new ArrayList<>(members.keySet()).get(random.nextInt(members.size()));
                members.remove(gone);
                target.remove(gone);
            }
            if (random.nextInt(4) == 0) {
                partitions[random.nextInt(TOPICS)] += random.nextInt(5);
            }
            if (random.nextInt(4) == 0) {
                TreeSet<Integer> changed = topics(random);
                Member one = members.firstEntry().getValue();
                if (homogeneous) {
                    common.clear();
                    common.addAll(changed);
                } else {
                    members.put(one.id, new Member(one.id, one.instance, changed));
                }
            }
            target = assign(members, partitions, target, negative);
        }
    }

    static TreeSet<Integer> topics(Random random) {
        int most = 1 + random.nextInt(TOPICS);
        return random.ints(1 + random.nextInt(most), 0, most).boxed().collect(Collectors.toCollection(TreeSet::new));
    }

    static Map<String, TreeMap<Uuid, Set<Integer>>> assign(TreeMap<String, Member> members, int[] partitions,
            Map<String, TreeMap<Uuid, Set<Integer>>> target, boolean negative) {
        TreeMap<String, MemberSubscriptionAndAssignmentImpl> specs = new TreeMap<>();
        Map<Uuid, Map<Integer, String>> owners = new HashMap<>();
        for (Member m : members.values()) {
            TreeMap<Uuid, Set<Integer>> old = target.getOrDefault(m.id, new TreeMap<>());
            old.forEach((t, ps) -> ps.forEach(p -> owners.computeIfAbsent(t, x -> new HashMap<>()).put(p, m.id)));
            specs.put(m.id, new MemberSubscriptionAndAssignmentImpl(Optional.empty(),
                m.instance.isEmpty() ? Optional.empty() : Optional.of(m.instance),
                m.topics.stream().map(t -> id(t, negative)).collect(Collectors.toCollection(LinkedHashSet::new)),
                new Assignment(old)));
        }
        boolean same = members.values().stream().map(Member::topics).distinct().count() == 1;
        if (same && negative) {
            return target; // the order of topics would be that of their hashes
        }
        GroupSpec spec = new GroupSpecImpl(specs, same ? SubscriptionType.HOMOGENEOUS : SubscriptionType.HETEROGENEOUS, owners);
        SubscribedTopicDescriber topics = new SubscribedTopicDescriber() {
            @Override public int numPartitions(Uuid t) { return partitions[(int) t.getLeastSignificantBits()]; }
            @Override public Set<String> racksForPartition(Uuid t, int p) { return Set.of(); }
        };
        Map<String, MemberAssignment> range = new RangeAssignor().assign(spec, topics).members();
        Map<String, MemberAssignment> uniform = new UniformAssignor().assign(spec, topics).members();

        StringJoiner line = new StringJoiner(",", "{\"negative\":" + negative + ",\"partitions\":" + Arrays.toString(partitions)
            + ",\"members\":[", "]}");
        Map<String, TreeMap<Uuid, Set<Integer>>> next = new TreeMap<>();
        for (Member m : members.values()) {
            TreeMap<Uuid, Set<Integer>> now = sorted(uniform.get(m.id));
            next.put(m.id, now);
            line.add("{\"id\":\"" + m.id + "\",\"instance\":\"" + m.instance + "\",\"topics\":" + m.topics
                + ",\"target\":" + json(target.getOrDefault(m.id, new TreeMap<>())) + ",\"range\":" + json(sorted(range.get(m.id)))
                + ",\"uniform\":" + json(now) + "}");
        }
        System.out.println(line.toString().replace(" ", ""));
        return next;
    }

    static TreeMap<Uuid, Set<Integer>> sorted(MemberAssignment a) {
        TreeMap<Uuid, Set<Integer>> all = new TreeMap<>();
        if (a != null) {
            a.partitions().forEach((t, ps) -> all.put(t, new TreeSet<>(ps)));
        }
        return all;
    }

    static String json(TreeMap<Uuid, Set<Integer>> assignment) {
        return assignment.entrySet().stream()
            .sorted(Comparator.comparingLong(e -> e.getKey().getLeastSignificantBits()))
            .map(e -> "[" + e.getKey().getLeastSignificantBits() + "," + e.getValue().toString().substring(1))
            .collect(Collectors.joining(",", "[", "]"));
    }
}
