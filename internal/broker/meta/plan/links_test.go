// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

// linked is a cluster of one broker with the link "old", which mirrors the topic "m" of two partitions.
type linked struct {
	t     *testing.T
	img   *meta.Image
	env   Env
	topic meta.UUID
	now   int64
}

func newLinked(t *testing.T) *linked {
	l := &linked{t: t, env: env(), now: 1000}
	l.img = cluster(t, 1)
	l.command(LinkCommand{Action: CreateLink, Link: meta.Link{Cluster: "other", Reverse: true}}, nil)
	l.round(LinkRound{New: []NewMirror{{Name: "m", Source: meta.UUID{7}, Partitions: 2, Replicas: 3}}})
	l.topic = l.img.Topic("m").ID
	return l
}

func (l *linked) command(c LinkCommand, want *kerr.Error) {
	l.t.Helper()
	if c.Link.Name == "" {
		c.Link.Name = "old"
	}
	records, err := CommandLink(l.img, &c, l.now, l.env)
	if (want == nil && err != nil) || (want != nil && !errors.Is(err, want)) {
		l.t.Fatalf("%+v: %v, want %v", c, err, want)
	}
	l.img = with(l.t, l.img, records...)
}

func (l *linked) round(r LinkRound) map[string]string {
	l.t.Helper()
	r.Link, r.Created = "old", 1000
	records, refused, err := RunLinkRound(l.img, &r, l.now, l.env)
	if err != nil {
		l.t.Fatal(err)
	}
	l.img = with(l.t, l.img, records...)
	return refused
}

func (l *linked) note(partition, epoch int32, state meta.ImportedPartition) {
	l.t.Helper()
	note := ImportNote{PartitionAtEpoch{l.topic, partition, epoch}, state}
	records, err := ReportImports(l.img, &ImportReport{Broker: 1, BrokerEpoch: 10, Partitions: []ImportNote{note}}, l.now)
	if err != nil {
		l.t.Fatal(err)
	}
	l.img = with(l.t, l.img, records...)
}

func (l *linked) wantPhase(when string, want meta.ImportPhase) {
	l.t.Helper()
	if got := l.img.Import(l.topic).Phase; got != want {
		l.t.Fatalf("%s: phase %d, want %d", when, got, want)
	}
}

func TestLinkCommandsAreRefused(t *testing.T) {
	t.Parallel()
	l := newLinked(t)
	l.command(LinkCommand{Action: CreateLink, Link: meta.Link{Cluster: "other"}}, kerr.DuplicateResource)
	l.command(LinkCommand{Action: CreateLink, Link: meta.Link{Name: "self", Cluster: "c"}}, kerr.InvalidRequest)
	l.command(LinkCommand{Action: SyncLink, Link: meta.Link{Name: "none"}}, kerr.ResourceNotFound)
	l.command(LinkCommand{Action: PromoteLink, Topics: []string{"old"}}, kerr.ResourceNotFound)
	l.command(LinkCommand{Action: DeleteLink}, kerr.PolicyViolation)
	for _, topics := range [][]string{nil, {"m"}} {
		l.command(LinkCommand{Action: PauseLink, Topics: topics}, nil)
		l.command(LinkCommand{Action: PromoteLink}, kerr.InvalidRequest)
		l.command(LinkCommand{Action: ResumeLink}, nil)
	}
	l.command(LinkCommand{Action: PromoteLink}, nil)
	l.round(LinkRound{Stops: []MirrorStop{{l.topic, "it differs"}}})
	l.wantPhase("after a stop", meta.ImportCopying)
	l.command(LinkCommand{Action: PromoteLink}, kerr.InvalidRequest)

	more := &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "m", Count: 5}}}
	_, resp := CreatePartitions(l.img, more, l.env)
	check(t, "partitions for a mirror", resp.Topics[0].ErrorCode, kerr.PolicyViolation)
	if refused := l.round(LinkRound{New: []NewMirror{{Name: "old", Partitions: 1}}}); refused["old"] == "" || l.img.Importing("old") {
		t.Errorf("a name that exists: refused %v, want it reported and not mirrored", refused)
	}
}

func TestFirstLinkMovesProducerIDs(t *testing.T) {
	t.Parallel()
	l := newLinked(t)
	next := l.img.NextProducerID()
	if next == 0 || next%(1<<32) != 0 || next >= 1<<52 {
		t.Errorf("next producer id %d, want a multiple of 2^32 below 2^52", next)
	}
	l.command(LinkCommand{Action: CreateLink, Link: meta.Link{Name: "second", Cluster: "other"}}, nil)
	if got := l.img.NextProducerID(); got != next {
		t.Errorf("next producer id after a second link = %d, want %d", got, next)
	}
}

func TestPromotionEndsWithTheLastBarrier(t *testing.T) {
	t.Parallel()
	l := newLinked(t)
	l.command(LinkCommand{Action: PromoteLink, Timeout: 10}, nil)
	l.now += 11
	l.round(LinkRound{Promote: []Promotion{{l.topic, 1000}}, Expire: []meta.UUID{l.topic}})
	l.wantPhase("after the time-out", meta.ImportCopying)
	l.command(LinkCommand{Action: PromoteLink, Timeout: 10}, nil)
	l.round(LinkRound{Promote: []Promotion{{l.topic, 1000}}, Expire: []meta.UUID{l.topic}})
	l.wantPhase("after the findings of an earlier promotion", meta.ImportDraining)
	l.round(LinkRound{Promote: []Promotion{{l.topic, l.now}}})
	l.wantPhase("after the last round", meta.ImportEnding)

	settings := []LinkSettings{{Topic: l.topic, Values: map[string]*string{"text": new("1")}}}
	l.round(LinkRound{Grow: []MirrorSize{{l.topic, 3}}, Settings: settings})
	if l.img.Topic("m").Len() != 2 || len(l.img.Settings(meta.TopicResource, "m")) > 0 {
		t.Error("a late round has changed a promoted topic")
	}
	ended := meta.ImportedPartition{EndLeaderEpoch: 1, Ended: true}
	l.note(0, 1, meta.ImportedPartition{})
	l.note(1, 0, ended)
	l.note(0, 1, ended)
	l.wantPhase("after one barrier, and one of a former leader", meta.ImportEnding)
	if _, err := ReleaseImport(l.img, l.topic); err == nil {
		t.Error("an import is released before its end")
	}
	l.note(1, 1, ended)
	l.wantPhase("after both barriers", meta.ImportEnded)
	if !l.img.Import(l.topic).Exact || l.img.Importing("m") {
		t.Errorf("import %+v, want it exact and the topic writable", l.img.Import(l.topic))
	}
	l.command(LinkCommand{Action: DeleteLink}, nil)
	if l.img.Import(l.topic) != nil || l.img.Link("old") != nil {
		t.Error("a deleted link is left in the metadata")
	}
}

func TestRoundChangesMirrors(t *testing.T) {
	t.Parallel()
	l := newLinked(t)
	old := l.img.Topic("old").ID
	l.round(LinkRound{
		Grow: []MirrorSize{{l.topic, 3}}, Copied: []meta.UUID{l.topic}, Synced: 2,
		Settings: []LinkSettings{{Topic: old, Values: map[string]*string{"text": new("1")}}},
	})
	if l.img.Topic("m").Len() != 3 || !l.img.Import(l.topic).Copied || l.img.Link("old").SyncsDone != 2 {
		t.Errorf("import %+v, link %+v, want 3 partitions, the first copy and 2 syncs", l.img.Import(l.topic), l.img.Link("old"))
	}
	l.round(LinkRound{InPlace: []InPlaceMirror{{Topic: old, Source: meta.UUID{8}, Promoted: 5, ReadOnlyKey: "text"}}})
	if !l.img.Importing("old") || l.img.Partition("old", 1).LeaderEpoch != 1 || l.img.ImportedPartition(old, 1).CaughtUp != 5 {
		t.Errorf("import %+v, want a mirror in a new leader epoch that was caught up at the promotion", l.img.Import(old))
	}
	l.command(LinkCommand{Action: FailOverLink}, nil)
	if x := l.img.Import(old); x.Phase != meta.ImportEnding || x.Exact {
		t.Errorf("after a failover: %+v, want an inexact end", x)
	}
}

func TestOnlyThePresentLeaderStopsAMirror(t *testing.T) {
	t.Parallel()
	l := newLinked(t)
	for epoch, want := range map[int32]int{-1: 0, 0: 1} {
		stop := PartitionStop{PartitionAtEpoch{l.topic, 0, epoch}, "it differs"}
		records, err := ReportImports(l.img, &ImportReport{Broker: 1, BrokerEpoch: 10, Stops: []PartitionStop{stop}}, l.now)
		if err != nil || len(records) != want {
			t.Errorf("a stop from leader epoch %d: %v, %v, want %d records", epoch, records, err, want)
		}
	}
}

func TestLinkRemembersTopicsDeletedAfterTheirCopying(t *testing.T) {
	t.Parallel()
	l := newLinked(t)
	deleted := func() []meta.UUID { return with(t, l.img, meta.RemoveTopicRecord{ID: l.topic}).Link("old").Deleted }
	if got := deleted(); len(got) > 0 {
		t.Errorf("a deleted mirror: %v, want none, so that it is copied anew", got)
	}
	l.command(LinkCommand{Action: FailOverLink}, nil)
	if got := deleted(); !slices.Equal(got, []meta.UUID{{7}}) || len(l.img.Link("old").Deleted) > 0 {
		t.Errorf("after a failover: %v, want the source's id, and only in the new image", got)
	}
}
