// SPDX-License-Identifier: Apache-2.0

package usage

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/admin"
	"gregor/internal/client/retention"
	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
)

func partition(start, end, size, lastWrite int64) Partition {
	return Partition{Extent: retention.Extent{Start: start, End: end, Size: size}, LastWrite: lastWrite}
}

func TestTotalsNeverHideWhatIsUnknown(t *testing.T) {
	t.Parallel()
	full, emptied, unused := partition(2, 5, 100, 77), partition(4, 4, 0, Unknown), partition(0, 0, 0, Unknown)
	for want, partitions := range map[Totals][]Partition{
		{Offsets: 4, Size: 110, LastWrite: 99}:                       {full, emptied, partition(0, 1, 10, 99)},
		{Offsets: 4, Size: Unknown, LastWrite: 99}:                   {full, partition(0, 1, Unknown, 99)},
		{Offsets: 4, Size: 110, LastWrite: Unknown}:                  {full, partition(0, 1, 10, Unknown)},
		{Offsets: 3, Unlisted: 1, Size: Unknown, LastWrite: Unknown}: {full, partition(Unknown, Unknown, Unknown, Unknown)},
		{Unlisted: 1, Size: Unknown, LastWrite: Unknown}:             {unused, partition(Unknown, Unknown, Unknown, Unknown)},
		{LastWrite: Unknown, Empty: true}:                            {emptied, unused},
		{LastWrite: Unknown, Empty: true, NeverWritten: true}:        {unused},
	} {
		assert.Equal(t, fmt.Sprint("totals of ", partitions), Total(partitions...), want)
	}
}

func TestUsers(t *testing.T) {
	t.Parallel()
	readers := []admin.Reader{{Group: "audit"}, {Group: "billing", Members: 2}}
	written := []Partition{partition(0, 1, 1, 0)}
	const both = "The topic is being read by billing. Groups that have offsets in the topic, but do not read it now: audit."
	for want, topic := range map[string]Topic{
		"No group reads the topic.":                  {ReadersComplete: true},
		"It is unknown which groups read the topic.": {},
		both: {Readers: readers, ReadersComplete: true},
		both + " It is unknown whether other groups read the topic.":  {Readers: readers},
		"No group reads the topic. Its newest record is 3 hours old.": {ReadersComplete: true, Partitions: written},
	} {
		assert.Equal(t, "sentences", topic.Users().Describe(time.UnixMilli(0).Add(3*time.Hour)), want)
	}
	assert.Equal(t, "sentences without a search for groups", Users{Written: true}.Describe(time.Now()), "Producers are writing to it.")
}

func TestWarningsOfGrowth(t *testing.T) {
	t.Parallel()
	committing := Topic{Readers: []admin.Reader{{Group: "billing", Members: 1}}, ReadersComplete: true}
	assert.Equal(t, "warning for brokers that prevent the skip", committing.skipWarning(true, nil), "")
	mixed := []admin.Reader{{Group: "alerts", LacksOffsets: true}, {Group: "billing"}, {Group: "live", LacksOffsets: true}}
	for want, topic := range map[string]Topic{
		"can skip records of the new partitions: alerts, live.": {Readers: mixed, ReadersComplete: true},
		"It is unknown whether other such groups":               {Readers: mixed},
		"It is unknown whether such groups":                     {Readers: committing.Readers},
	} {
		if got := topic.skipWarning(true, nil); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for want, err := range map[string]error{"do not start": nil, "unknown": errors.New("timeout")} {
		got := committing.skipWarning(false, err)
		if !strings.Contains(got, want) || !strings.Contains(got, "auto.offset.reset") {
			t.Errorf("got %q, want %q and the name of the setting", got, want)
		}
	}

	for topic, want := range map[string]bool{
		"__consumer_offsets": true, "__transaction_state": true, "__share_group_state": true,
		"app-counts-changelog": false, "__mine": false,
	} {
		assert.Equal(t, "harm of growing "+topic, HarmOfGrowing(topic) != "", want)
		assert.Equal(t, "harm of deleting "+topic, HarmOfDeleting(topic) != "", want)
	}
}

func TestReplicasDuringAMove(t *testing.T) {
	t.Parallel()
	moving := kadm.TopicDetail{Partitions: kadm.PartitionDetails{0: {Replicas: []int32{1, 2, 3}}, 1: {Replicas: []int32{1, 2}}}}
	assert.Equal(t, "replicas", Replicas(moving), 2)
}

// fakeLeader has a timestamp for each partition but the first, and fails after some requests.
type fakeLeader struct {
	version  int16
	requests *int
}

func (l fakeLeader) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if *l.requests == 0 {
		return nil, context.DeadlineExceeded
	}
	*l.requests--

	resp := &kmsg.ListOffsetsResponse{Version: l.version}
	for _, t := range req.(*kmsg.ListOffsetsRequest).Topics {
		answer := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			listed := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Timestamp: 77}
			// The partition is busy, so its newest record is not replicated yet, and a consumer finds nothing.
			if req.(*kmsg.ListOffsetsRequest).ReplicaID == -1 {
				listed.Timestamp = -1
			}
			if p.Partition == 0 {
				listed.ErrorCode = kerr.NotLeaderForPartition.Code
			}
			answer.Partitions = append(answer.Partitions, listed)
		}
		resp.Topics = append(resp.Topics, answer)
	}
	return resp, nil
}

func TestLastWritesThatAreNotToldStayUnknown(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		version        int16
		requests, want int
	}{
		{7, 2, partitionsPerRequest + 9}, {7, 1, partitionsPerRequest - 1}, {6, 2, 0},
	} {
		var led []*Partition
		for i := range int32(partitionsPerRequest + 10) {
			p := partition(0, 1, 1, Unknown)
			p.Topic, p.Partition = "t", i
			led = append(led, &p)
		}
		addLastWrites(t.Context(), fakeLeader{c.version, new(c.requests)}, led)

		known := 0
		for _, p := range led {
			if p.LastWrite != Unknown {
				known++
			}
		}
		assert.Equal(t, fmt.Sprint("known last writes in ", c), known, c.want)
	}
}

func TestProducersJoinStateAndConnections(t *testing.T) {
	t.Parallel()
	all := producers{}
	all.addState(kadm.DescribedProducer{ProducerID: 5, LastTimestamp: 1000, CurrentTxnStartOffset: -1})
	all.addState(kadm.DescribedProducer{ProducerID: 5, LastTimestamp: 2000, CurrentTxnStartOffset: 3})
	all.addWriter(activity.Writer{Producer: 5, Client: "shop", Principal: "User:ann"})
	all.addWriter(activity.Writer{Producer: Unknown, Client: "a"})
	all.addWriter(activity.Writer{Producer: Unknown, Client: "b"})

	assert.Equal(t, "producers", len(all), 3)
	want := Producer{Key: "5", ID: 5, Client: "shop", User: "ann", Partitions: 2, LastRecord: time.UnixMilli(2000), InTransaction: true}
	assert.Equal(t, "joined producer", *all["5"], want)
}
