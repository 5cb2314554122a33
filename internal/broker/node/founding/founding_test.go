// SPDX-License-Identifier: Apache-2.0

package founding

import (
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

const earlier, own, later = 1_000_000, 2_000_000, 3_000_000

func TestWhenAFoundingWaits(t *testing.T) {
	t.Parallel()
	imageWith := func(topic string) *meta.Image {
		img, _, err := meta.Empty().With([]meta.Record{meta.TopicRecord{Name: topic, ID: meta.UUID{1}}})
		assert.NoError(t, err)
		return img
	}
	used, unused := imageWith("orders"), imageWith("__consumer_offsets")
	for _, c := range []struct {
		name            string
		seen, abandoned int64
		age             time.Duration
		committed       *meta.Image
		want            bool
	}{
		{"a young one", earlier, 0, time.Minute, used, true},
		{"a young one on a follower", earlier, 0, time.Minute, nil, true},
		{"an old one without topics", earlier, 0, 2 * time.Hour, unused, true},
		{"an old one in use", earlier, 0, 2 * time.Hour, used, false},
		{"an old one on a follower", earlier, 0, 2 * time.Hour, nil, false},
		{"beside a later one", later, 0, time.Minute, unused, false},
		{"beside itself", own, 0, time.Minute, unused, false},
		{"beside an abandoned one", earlier, earlier, time.Minute, unused, false},
	} {
		now := time.UnixMilli(own).Add(c.age)
		var s State
		s.Set(Record{}, c.abandoned)
		s.See(Sighting{Node: 4, Founding: c.seen, At: now}) // The other node has asked before there was a founding.
		assert.NoError(t, s.Confirm(own))
		assert.Equal(t, c.name+" begins to wait", s.Judge(c.committed, now), c.want)

		s.Judge(c.committed, now.Add(24*time.Hour))
		assert.Equal(t, c.name+" waits a day later", s.Waits() != nil, c.want)
	}
}

func TestOnlyTheOperatorEndsTheWait(t *testing.T) {
	t.Parallel()
	for abandoned, want := range map[int64]bool{0: true, earlier + 1: true, earlier: false} {
		var s State
		s.Set(Record{Founding: own, Earlier: earlier}, abandoned)
		assert.Equal(t, "waits after giving up "+Name(abandoned), s.Waits() != nil, want)
	}
}

func TestMetadataOfAnotherFoundingAreRefused(t *testing.T) {
	t.Parallel()
	var s State
	s.Set(Record{}, earlier)
	assert.Result(t, "the abandoned one", "", s.Confirm(earlier), "error: gives up")
	assert.NoError(t, s.Confirm(own))
	assert.Result(t, "a second one", "", s.Confirm(later), "error: directories of incarnation 2000000")
	assert.Result(t, "the advice", "", s.Confirm(later), "error: are not mounted, mount them")
}

func TestNodesOfOtherFoundingsAreForgotten(t *testing.T) {
	t.Parallel()
	now := time.UnixMilli(later)
	var s State
	s.Set(Record{Founding: own}, 0)
	s.See(Sighting{Node: 1, Founding: later, Source: true, At: now})
	assert.Result(t, "at once", "", s.Excluded(now), "error: controller 1 belongs to incarnation 3000000")
	assert.Equal(t, "after a minute", s.Excluded(now.Add(time.Minute)), nil)

	s.See(Sighting{Node: 1, Founding: own, Source: true, At: now})
	assert.Equal(t, "after its repair", s.Excluded(now), nil)
}

func TestADamagedFileNamesNoFounding(t *testing.T) {
	t.Parallel()
	mem, r := vfs.NewMem(), Record{Founding: own, Earlier: earlier}
	assert.NoError(t, mem.MkdirAll("/d"))
	assert.NoError(t, Write(mem, "/d", r))
	assert.Equal(t, "the record", assert.Must(Read(mem, "/d")), r)

	damaged := r.encode()
	damaged[len("founding=")] = '7'
	assert.NoError(t, vfs.WriteFileAtomic(mem, "/d/"+File, damaged))
	assert.Equal(t, "a damaged record", assert.Must(Read(mem, "/d")), Record{})
}
