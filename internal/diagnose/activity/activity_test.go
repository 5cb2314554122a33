// SPDX-License-Identifier: Apache-2.0

package activity

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"testing"

	"gregor/internal/protocol/fields"
)

func sampleTopic(i int, end int64) *Topic {
	replicas := []Replica{{3, 1, i%2 == 0, i%3 == 0, 1, 2, end, math.MaxInt64}}
	return &Topic{Name: fmt.Sprintf("%0200d", i), BytesRead: Unknown, Retention: Compacted, Replicas: replicas}
}

func decoded(topics Topics) map[string]*Topic {
	all := map[string]*Topic{}
	for name := range topics.ChangedSince(nil) {
		all[name] = new(Topic)
		topics.Read(name, all[name])
	}
	return all
}

// catchUp returns the pages and bytes that the mirror has needed.
func catchUp(t *testing.T, m *Mirror, r *Report) (pages, size int) {
	for from := 0; pages == 0 || from > 0; pages++ {
		page, err := r.Page(Request{Checksums: m.Checksums(), From: from}, &Node{})
		if err == nil {
			_, from, err = m.Apply(page)
		}
		size += len(page)
		if err != nil || len(page) > pageBytes*11/10 {
			t.Fatalf("a page of %d bytes: %v", len(page), err)
		}
	}
	return pages, size
}

func TestMirrorGetsOnlyDifferences(t *testing.T) {
	const topics = 10_000
	m, first, second := NewMirror(), new(Report), new(Report)
	group := &Group{
		"g\xff", "classic", "Stable", 2, 1, []Commit{{"b", 0, 7, 9}, {"a", 1, 5, 9}, {"a", 0, math.MaxInt64, 9}}, "connect",
		[]string{"a", "b"}, 1_500_000,
	}
	first.AddGroup(group)
	for i := range topics {
		first.AddTopic(sampleTopic(i, 5))
	}
	if pages, _ := catchUp(t, m, first); pages != 3 || len(decoded(m.Topics)) != topics || !reflect.DeepEqual(m.Groups[group.ID], group) {
		t.Fatalf("%d pages, %d topics, groups %v", pages, len(decoded(m.Topics)), m.Groups)
	}
	before, changed := m.Topics, sampleTopic(1, 6)
	for i := topics - 1; i > 1; i-- { // in another order, and without topic 0 and the group
		second.AddTopic(sampleTopic(i, 5))
	}
	second.AddTopic(changed)
	_, changeSize := catchUp(t, m, second)
	if changeSize > 15_000 || len(m.Groups) > 0 || !reflect.DeepEqual(decoded(m.Topics)[changed.Name], changed) {
		t.Errorf("got %d bytes, the groups %v and %v; want at most 15000, none and %v",
			changeSize, m.Groups, decoded(m.Topics)[changed.Name], changed)
	}
	want := []string{sampleTopic(0, 0).Name, changed.Name}
	for _, got := range [][]string{slices.Sorted(m.Topics.ChangedSince(before)), slices.Sorted(before.ChangedSince(m.Topics))} {
		if !slices.Equal(got, want) || len(decoded(m.Topics)) != topics-1 {
			t.Errorf("%d topics were replaced, %d remain", len(got), len(decoded(m.Topics)))
		}
	}
	m.Set(first)
	if !reflect.DeepEqual(decoded(m.Topics), decoded(before)) || !reflect.DeepEqual(m.Groups[group.ID], group) {
		t.Errorf("the first report was set, and there are %d topics and the groups %v", len(decoded(m.Topics)), m.Groups)
	}
}

// FuzzMirror checks that the next report repairs whatever a page has done.
func FuzzMirror(f *testing.F) {
	r, topic := new(Report), &Topic{Name: "t", Replicas: []Replica{{}}}
	r.AddTopic(topic)
	page, _ := r.Page(Request{From: -1, Checksums: []byte{1}}, nil)
	for i := range page {
		f.Add(page[:i])
		f.Add(slices.Concat(page[:i], []byte{0xff}, page[i+1:]))
	}
	f.Fuzz(func(t *testing.T, page []byte) {
		m := NewMirror()
		_, _, _ = m.Apply(page)
		catchUp(t, m, new(Report))
		catchUp(t, m, r)
		if !reflect.DeepEqual(decoded(m.Topics), map[string]*Topic{"t": topic}) || len(m.Groups) > 0 {
			t.Errorf("topics %v, groups %v", decoded(m.Topics), m.Groups)
		}
	})
}

func TestHistory(t *testing.T) {
	var h History
	for slot := range int64(1000) {
		h = h.With(Sample{Slot: slot + 1, Written: 1, Latency: 2})
	}
	want := History{{Slot: 1000, Written: 6, Latency: 2}, {Slot: 1001}}
	if sum := Sum(1000, 1001, h, History{{Slot: 1000, Written: 5, Latency: 1}}); len(h) != Slots || !slices.Equal(sum, want) {
		t.Errorf("%d samples, sum %v", len(h), sum)
	}
	h = h.With(Sample{Slot: 5})
	if len(h) != 1 {
		t.Errorf("%d samples after the clock was set back", len(h))
	}
}

func TestAGroupEntryMayEndAfterItsCommits(t *testing.T) {
	r := &fields.Reader{B: []byte{1, 'g', 0, 0, 2, 0, 0}}
	if g := readGroup(r); !r.Whole() || g.ID != "g" || g.Members != 1 || g.Protocol != "" {
		t.Errorf("got %+v, want the group g with one member and no protocol", g)
	}
}
