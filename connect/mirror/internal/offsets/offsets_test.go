// SPDX-License-Identifier: Apache-2.0

package offsets

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	ours, javas := Position{Next: 50, TopicID: "a", Epoch: 3}, Position{Next: 50, Epoch: NoEpoch}
	for name, c := range map[string]struct {
		position Position
		log      Log
		reason   string // It is empty for a valid position.
		resume   int64
	}{
		"intact":            {position: ours, log: Log{TopicID: "a", End: 50, Epoch: 3, EpochEnd: 50}},
		"Java's":            {position: javas, log: Log{TopicID: "a", End: 50}},
		"expired":           {position: ours, log: Log{TopicID: "a", Start: 60, End: 70, Epoch: NoEpoch}},
		"nothing copied":    {position: Position{TopicID: "b"}, log: Log{TopicID: "a"}},
		"recreated, longer": {position: ours, log: Log{TopicID: "b", Start: 5, End: 90}, reason: "topic id b instead of a", resume: 5},
		"shorter":           {position: ours, log: Log{TopicID: "a", End: 45, Epoch: 3, EpochEnd: 40}, reason: "ends at offset 45", resume: 40},
		"Java's, shorter":   {position: javas, log: Log{TopicID: "a", Start: 2, End: 45}, reason: "ends at offset 45", resume: 2},
		"cut, grown again":  {position: ours, log: Log{TopicID: "a", End: 90, Epoch: 3, EpochEnd: 40}, reason: "no longer has", resume: 40},
		"Kafka 0.11":        {position: Position{Next: 50}, log: Log{End: 50, Epoch: NoEpoch, WithoutEpochs: true}},
		"0.11, shorter":     {position: Position{Next: 50}, log: Log{Start: 2, End: 45, WithoutEpochs: true}, reason: "ends at offset 45", resume: 2},
		"another record":    {position: javas, log: Log{Start: 2, End: 90, HasOtherRecord: true}, reason: "record at offset 49", resume: 2},
		"epoch is missing":  {position: ours, log: Log{TopicID: "a", End: 90, Epoch: 2, EpochEnd: 70}, reason: "no longer has", resume: 0},
	} {
		next, change := c.position.Check(c.log)
		switch {
		case c.reason == "" && (change != nil || next.TopicID != c.log.TopicID || next.Next != c.position.Next):
			t.Errorf("%s: %+v, %+v, want the position with the log's id", name, next, change)
		case c.reason != "" && (change == nil || !strings.Contains(change.Reason, c.reason) || change.Resume != c.resume):
			t.Errorf("%s: the change is %+v, want %q and %d", name, change, c.reason, c.resume)
		}
	}
}

func TestALogThatWasShorterStaysSuspect(t *testing.T) {
	marked, _ := Position{Next: 50, Epoch: NoEpoch}.Check(Log{End: 10})
	stored, err := Decode(marked.Encode())
	if err != nil {
		t.Fatal(err)
	}
	if _, change := stored.Check(Log{End: 90}); change == nil || change.Resume != 0 {
		t.Errorf("after the log has grown the change is %+v, want one that resumes at 0", change)
	}
}

func TestDecode(t *testing.T) {
	full := Position{Next: 8, TopicID: "a", Epoch: 2, Checksum: 1 << 31}
	for want, stored := range map[Position]map[string]any{
		{Epoch: NoEpoch}:          nil,
		{Next: 8, Epoch: NoEpoch}: {"offset": int64(7)},
		full:                      full.Encode(),
	} {
		if got, err := Decode(stored); got != want || err != nil {
			t.Errorf("Decode(%v) = %+v, %v, want %+v", stored, got, err, want)
		}
	}
	for _, stored := range []map[string]any{{}, {"offset": "7"}, {"offset": 7.5}} {
		if got, err := Decode(stored); err == nil {
			t.Errorf("Decode(%v) = %+v, want an error", stored, got)
		}
	}
}

func TestTranslate(t *testing.T) {
	var s Syncs
	s.Add(10, 0)
	s.Add(20, 5)
	s.Add(20, 5)
	for upstream, want := range map[int64]Translation{10: {0, 0}, 11: {1, 5}, 20: {5, 5}, 99: {6, 6}} {
		if got, ok := s.Translate(upstream); got != want || !ok {
			t.Errorf("Translate(%d) = %v, %v, want %v", upstream, got, ok, want)
		}
	}
	if got, ok := s.Translate(9); ok {
		t.Errorf("an offset before all syncs gives %v, want none", got)
	}
}

func TestReplaces(t *testing.T) {
	for last, want := range map[pair]bool{{40, 9}: true, {40, 10}: false, {40, 20}: false, {60, 20}: true, {40, 21}: true} {
		if got := (Translation{Offset: 10, Ceiling: 20}).Replaces(50, last.upstream, last.downstream); got != want {
			t.Errorf("after the checkpoint %v: %v, want %v", last, got, want)
		}
	}
}

// The source has gaps, the copy crashes and repeats records, most syncs are lost, and the target is created again.
func TestAGroupNeverSkipsARecord(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var s Syncs
		var source, target []int64 // Both hold the source's offsets of their records.
		for offset := int64(0); len(source) < 3000; offset += 1 + random.Int64N(3) {
			source = append(source, offset)
		}
		for next := 0; next < len(source); next++ {
			if random.IntN(300) == 0 {
				next -= random.IntN(min(next, 100) + 1)
			}
			isFirst := random.IntN(2000) == 0
			if isFirst {
				target = nil
			}
			target = append(target, source[next])
			if isFirst || random.IntN(3) == 0 {
				s.Add(source[next], int64(len(target)-1))
			}
		}
		for range 20 {
			group := random.Int64N(source[len(source)-1])
			translation, _ := s.Translate(group)
			ahead := slices.Sorted(slices.Values(target[translation.Offset:]))
			for _, offset := range target {
				if _, found := slices.BinarySearch(ahead, offset); offset >= group && !found {
					t.Fatalf("seed %d: a group at %d continues at %d, and skips %d", seed, group, translation.Offset, offset)
				}
			}
		}
	}
}

func TestOldSyncsAreThinned(t *testing.T) {
	const count, step = 200_000, 100
	var s Syncs
	for i := range int64(count) {
		s.Add(i*step, i*step)
	}
	if len(s.pairs) >= thinAt {
		t.Errorf("%d syncs are kept, want fewer than %d", len(s.pairs), thinAt)
	}
	for lag := int64(1); lag < count*step; lag *= 3 {
		group := count*step - lag
		if got, ok := s.Translate(group); !ok || group-got.Offset > step+lag/precision {
			t.Errorf("a group with the lag %d repeats %d records (%v), want at most %d", lag, group-got.Offset, ok, step+lag/precision)
		}
	}
}

func TestChecksumsStayAsTheyAreStored(t *testing.T) {
	if got, want := Checksum(7, []byte("k"), []byte("v")), uint32(3651803286); got != want {
		t.Errorf("the checksum is %d, want %d", got, want)
	}
}
