// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/keptapi"
	"gregor/internal/testing/assert"
)

var lostTopic = meta.UUID{9}

func keptOn(topic meta.UUID, broker, partition, epoch int32, end int64) keptapi.Log {
	return keptapi.Log{
		ID: meta.FormatUUID(meta.UUID{byte(broker), byte(partition), byte(end)}), TopicID: meta.FormatUUID(topic),
		Broker: broker, Partition: partition, LeaderEpoch: epoch, End: end,
	}
}

func formerly(l keptapi.Log, former keptapi.Former) keptapi.Log {
	l.Former = &former
	return l
}

func adopt(t *testing.T, img *meta.Image, req keptapi.Adoption) (*meta.Image, error) {
	e := env()
	e.Schema = defaultsSchema{}
	records, _, err := AdoptLogs(img, &req, e)
	if err != nil {
		return nil, err
	}

	next := with(t, img, records...)
	if again, _, err := AdoptLogs(next, &req, e); len(again) > 0 || err != nil {
		t.Errorf("a repeated adoption has %d records and the error %v, want neither", len(again), err)
	}
	return next, nil
}

func TestAdoptLogs(t *testing.T) {
	t.Parallel()
	img := cluster(t, 4)
	img = with(t, img, fence(img, 4))
	wide, one := img.Topic("wide").ID, keptOn(lostTopic, 1, 0, 0, 5)
	type logs = []keptapi.Log
	for _, c := range []struct {
		name string
		req  keptapi.Adoption
		want string // replicas, ISR and era of each partition
	}{
		{
			"the newest epoch leads, and then the longest log",
			keptapi.Adoption{Name: "t", Logs: logs{
				keptOn(lostTopic, 1, 0, 2, 90), keptOn(lostTopic, 2, 0, 3, 50), keptOn(lostTopic, 3, 0, 3, 60),
			}},
			"[3 2 1] [3] 1",
		},
		{
			"equal logs take turns",
			keptapi.Adoption{Name: "t", Logs: logs{
				one, keptOn(lostTopic, 2, 0, 0, 5), keptOn(lostTopic, 1, 1, 0, 5), keptOn(lostTopic, 2, 1, 0, 5),
			}},
			"[1 2] [1] 1, [2 1] [2] 1",
		},
		{"two logs of a broker", keptapi.Adoption{Name: "t", Logs: logs{one, keptOn(lostTopic, 1, 0, 1<<20, 3)}}, "[1] [1] 2"},
		{"an added partition", keptapi.Adoption{Name: "wide", Logs: logs{keptOn(wide, 3, 0, 5, 1), keptOn(wide, 3, 1, 0, 1)}}, "[1 2] [2 1] 0, [3] [3] 1"},
		{"a moved partition", keptapi.Adoption{Name: "wide", Logs: logs{keptOn(wide, 3, 0, 5, 1)}, Replace: []int32{0}}, "[3] [3] 1"},
		{"a name in use", keptapi.Adoption{Name: "old", Logs: logs{one}}, "error: already exists"},
		{"an id in use", keptapi.Adoption{Name: "t", Logs: logs{keptOn(wide, 3, 0, 5, 1)}}, "error: under the name wide"},
		{"a missing partition", keptapi.Adoption{Name: "t", Logs: logs{keptOn(lostTopic, 1, 1, 0, 5)}}, "error: log of partition 0"},
		{"a missing last partition", keptapi.Adoption{Name: "t", Logs: logs{formerly(one, keptapi.Former{Partitions: 2})}}, "error: log of partition 1"},
		{"a missing replica", keptapi.Adoption{Name: "t", Logs: logs{formerly(one, keptapi.Former{Replicas: []int32{1, 7}})}}, "error: Broker 7 had"},
		{
			"a missing replica that is given up",
			keptapi.Adoption{Name: "t", Incomplete: true, Logs: logs{formerly(one, keptapi.Former{Replicas: []int32{1, 7}})}},
			"[1] [1] 1",
		},
		{"a fenced broker", keptapi.Adoption{Name: "t", Logs: logs{keptOn(lostTopic, 4, 0, 0, 5)}}, "error: not in service"},
		{"two topics", keptapi.Adoption{Name: "t", Logs: logs{one, keptOn(wide, 2, 0, 0, 5)}}, "error: another topic"},
		{"a negative partition", keptapi.Adoption{Name: "t", Logs: logs{keptOn(lostTopic, 1, -1, 0, 5)}}, "error: not valid"},
		{"no logs", keptapi.Adoption{Name: "t"}, "error: no logs"},
	} {
		next, err := adopt(t, img, c.req)
		var got []string
		if err == nil {
			for _, p := range next.Topic(c.req.Name).Partitions() {
				got = append(got, fmt.Sprint(p.Replicas, p.ISR, meta.Era(p.LeaderEpoch)))
			}
		}
		assert.Result(t, c.name, strings.Join(got, ", "), err, c.want)
	}
}

func TestAnAdoptedTopicHasItsFormerSettingsAndPointer(t *testing.T) {
	t.Parallel()
	older, newer := meta.Pointer{Sequence: 3, Mode: meta.ModeTiered, End: 2}, meta.Pointer{Sequence: 4, Mode: meta.ModeTiered, End: 4}
	settings := map[string]string{"retention.ms": "5", "remote.storage.enable": "true", "segment.ms": "1"}
	req := keptapi.Adoption{Name: "t", Settings: map[string]string{"segment.ms": "2"}, Logs: []keptapi.Log{
		formerly(keptOn(lostTopic, 1, 0, 0, 9), keptapi.Former{MetadataVersion: 1, Pointer: meta.AppendPointer(nil, older)}),
		formerly(keptOn(lostTopic, 2, 0, 0, 5), keptapi.Former{
			MetadataVersion: 2, Pointer: meta.AppendPointer(nil, newer), Settings: settings,
		}),
	}}
	img, err := adopt(t, cluster(t, 2), req)
	assert.NoError(t, err)

	want := map[string]string{"retention.ms": "-1", "retention.bytes": "-1", "remote.storage.enable": "true", "segment.ms": "2"}
	assert.Equal(t, "settings", img.Settings(meta.TopicResource, "t").Map(), want)
	pointer, _ := img.Pointer(lostTopic, 0)
	assert.Equal(t, "uploaded end", pointer.End, newer.End)
}
