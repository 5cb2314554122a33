// SPDX-License-Identifier: Apache-2.0

package assign

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

func sorted(list []Partitions) []Partitions {
	slices.SortFunc(list, func(a, b Partitions) int { return bytes.Compare(a.TopicID[:], b.TopicID[:]) })
	return list
}

// randomView has up to 12 topics with up to 20 partitions.
func randomView(r *rand.Rand) TopicView {
	view := make(TopicView, 1+r.IntN(12))
	for i := range view {
		view[i] = Topic{ID: [16]byte{byte(r.Uint32()), 15: byte(i)}, Name: topicName(i), Partitions: int32(1 + r.IntN(20))}
	}
	return view
}

func randomTopics(r *rand.Rand) (names []string) {
	for range r.IntN(8) {
		names = append(names, topicName(r.IntN(14))) // some are not in the view, some there twice
	}
	return names
}

// randomMembers all subscribe to the same topics if common is not nil.
func randomMembers(r *rand.Rand, common []string) []Member {
	members := make([]Member, 1+r.IntN(30))
	for i := range members {
		members[i] = Member{ID: fmt.Sprintf("m%03d", i), Topics: common}
		if common == nil {
			members[i].Topics = randomTopics(r)
		}
		if r.IntN(4) == 0 {
			members[i].InstanceID = fmt.Sprintf("i%03d", r.IntN(1000))
		}
	}
	return members
}

// check fails unless each partition with subscribers belongs to exactly one of them, and returns how
// many partitions each member has.
func check(t *testing.T, spec Spec, view TopicView, got Assignment) (loads []int) {
	t.Helper()
	type key struct {
		topic     [16]byte
		partition int32
	}
	owners := map[key]int{}
	byID := map[[16]byte]*Topic{}
	for i := range view {
		byID[view[i].ID] = &view[i]
	}
	if len(got) != len(spec.Members) {
		t.Fatalf("%d assignments for %d members", len(got), len(spec.Members))
	}
	for m, list := range got {
		load := 0
		if !slices.IsSortedFunc(list, func(a, b Partitions) int { return bytes.Compare(a.TopicID[:], b.TopicID[:]) }) {
			t.Fatalf("%v is not sorted", list)
		}
		for _, p := range list {
			topic := byID[p.TopicID]
			if topic == nil || !slices.Contains(spec.Members[m].Topics, topic.Name) {
				t.Fatalf("member %d does not subscribe to %v", m, p)
			}
			if len(p.Partitions) == 0 || !slices.IsSorted(p.Partitions) {
				t.Fatalf("partitions %v", p.Partitions)
			}
			for _, n := range p.Partitions {
				if _, twice := owners[key{p.TopicID, n}]; twice || n < 0 || n >= topic.Partitions {
					t.Fatalf("member %d got %v, which others have or is not there", m, p)
				}
				owners[key{p.TopicID, n}] = m
				load++
			}
		}
		loads = append(loads, load)
	}
	for _, topic := range view {
		if !slices.ContainsFunc(spec.Members, func(m Member) bool { return slices.Contains(m.Topics, topic.Name) }) {
			continue
		}
		for n := range topic.Partitions {
			if _, ok := owners[key{topic.ID, n}]; !ok {
				t.Fatalf("nobody got partition %d of %s", n, topic.Name)
			}
		}
	}
	return loads
}

// Groups change at random, and keep the targets that they had, or any others.
func TestEachPartitionOnce(t *testing.T) {
	t.Parallel()
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 1))
		spec := Spec{Assignor: Uniform}
		if r.IntN(4) == 0 {
			spec.Assignor = Range
		}
		var common []string
		if r.IntN(2) == 0 {
			common = append([]string{topicName(0)}, randomTopics(r)...)
		}
		spec.Members = randomMembers(r, common)
		view := randomView(r)
		for range 3 {
			before := fmt.Sprint(spec, view)
			got := Assign(spec, view)
			if fmt.Sprint(spec, view) != before {
				t.Fatalf("seed %d: the arguments were changed", seed)
			}
			loads := check(t, spec, view, got)
			if common != nil && spec.Assignor == Uniform && slices.Max(loads)-slices.Min(loads) > 1 {
				t.Fatalf("seed %d: members have %v partitions", seed, loads)
			}
			// Targets may be damaged: of members that are gone, of others, or twice.
			for m := range spec.Members {
				spec.Members[m].Target = got[r.IntN(len(got))]
				if r.IntN(3) > 0 {
					spec.Members[m].Target = got[m]
				}
			}
			if len(spec.Members) > 1 {
				gone := r.IntN(len(spec.Members))
				spec.Members = slices.Delete(slices.Clone(spec.Members), gone, gone+1)
			}
			view[0].Partitions += int32(r.IntN(3))
		}
	}
}

// A group that is balanced keeps its target, whoever has the extra partitions.
func TestBalancedGroupMovesNothing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 2))
		view := randomView(r)
		spec := Spec{Assignor: Uniform, Members: randomMembers(r, []string{topicName(0), topicName(1), topicName(2)})}
		got := Assign(spec, view)
		r.Shuffle(len(got), func(i, j int) { got[i], got[j] = got[j], got[i] })
		for m := range got {
			spec.Members[m].Target = got[m]
		}
		if again := Assign(spec, view); !reflect.DeepEqual(again, got) {
			t.Fatalf("seed %d: got %v, want %v", seed, again, got)
		}
	}
}

// moved counts the partitions that members have and did not have before.
func moved(members []Member, got Assignment) (n int) {
	for m := range members {
		for _, now := range got[m] {
			for _, p := range now.Partitions {
				if !slices.ContainsFunc(members[m].Target, func(old Partitions) bool {
					return old.TopicID == now.TopicID && slices.Contains(old.Partitions, p)
				}) {
					n++
				}
			}
		}
	}
	return n
}

// When a member leaves, only its partitions move; when one joins, only as many as it gets.
func TestFewPartitionsMove(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 3))
		view := randomView(r)
		all := randomMembers(r, []string{topicName(0), topicName(1), topicName(2)})
		all = append(all, Member{ID: "n", Topics: all[0].Topics})
		leaving := len(all) - 1
		got := Assign(Spec{Assignor: Uniform, Members: all}, view)
		loads := check(t, Spec{Members: all}, view, got)
		for m := range all {
			all[m].Target = got[m]
		}
		rest := slices.Clone(all[:leaving])
		got = Assign(Spec{Assignor: Uniform, Members: rest}, view)
		if n := moved(rest, got); n != loads[leaving] {
			t.Fatalf("seed %d: %d partitions moved when a member with %d left", seed, n, loads[leaving])
		}
		for m := range rest {
			rest[m].Target = got[m]
		}
		joined := append(slices.Clone(rest), Member{ID: "n", Topics: all[0].Topics})
		got = Assign(Spec{Assignor: Uniform, Members: joined}, view)
		loads = check(t, Spec{Members: joined}, view, got)
		if n := moved(joined, got); n != loads[leaving] {
			t.Fatalf("seed %d: %d partitions moved when a member joined and got %d", seed, n, loads[leaving])
		}
	}
}

func TestNoMembersOrTopics(t *testing.T) {
	t.Parallel()
	for _, assignor := range []string{Range, Uniform} {
		if got := Assign(Spec{Assignor: assignor}, TopicView{{Name: "a", Partitions: 1}}); len(got) != 0 {
			t.Errorf("no members: got %v", got)
		}
		spec := Spec{
			Assignor: assignor, Members: []Member{{ID: "m", Topics: []string{"a"}, Target: []Partitions{{Partitions: []int32{0}}}}},
		}
		if got := Assign(spec, nil); len(got) != 1 || len(got[0]) != 0 {
			t.Errorf("no topics: got %v", got)
		}
	}
}
