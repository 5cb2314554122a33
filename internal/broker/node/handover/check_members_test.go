// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"strings"
	"testing"

	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestMembersThatKafkaMisreadsAreNamed(t *testing.T) {
	t.Parallel()
	random, id := seeds.Random(t), meta.UUID{2}
	offsets := partition(meta.Partition{Leader: 1, ISR: []int32{1}}, 1).(meta.PartitionRecord)
	offsets.Topic = id
	f := with(meta.TopicRecord{Name: internaltopic.Offsets, ID: id}, offsets).stopped(t)

	d := f.open("/b")
	l := assert.Must(d.Open(storage.Name{Topic: internaltopic.Offsets}, id, storage.LogConfig{Create: true}.WithDefaults()))
	write := func(group string, member record.Value) {
		b := batch.NewBuilder([]batch.Codec{batch.None, batch.Gzip}[random.IntN(2)])
		key, value := record.Change{Type: record.TypeMember, Group: group, Name: "m", Value: member}.Encode()
		b.Append(f.Now.UnixMilli(), key, value)
		appendBatch(l, 0, assert.Must(b.Bytes()))
		if random.IntN(2) == 0 {
			assert.NoError(t, l.Roll())
		}
	}
	for _, group := range []string{"old", "rewritten", "left"} {
		write(group, &record.Member{OmitsProtocol: true})
	}
	write("large", &record.Member{OmitsProtocol: true, ClientID: strings.Repeat("x", 2<<20)})
	write("classic", &record.Member{Classic: &record.ClassicMember{}})
	write("rewritten", &record.Member{})
	write("left", nil)
	assert.NoError(t, d.Close())

	_, named, _ := strings.Cut(f.notes(nil), "this release once: ")
	named, _, _ = strings.Cut(named, "\n")
	assert.Equal(t, "the groups of the note", named, "large, old")
}
