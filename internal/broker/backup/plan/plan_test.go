// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/protocol/internaltopic"
)

var noon = time.UnixMilli(1_700_000_000_000)

func examplePoint() *Point {
	pointer := meta.Pointer{Sequence: 3, Manifest: meta.ObjectName{Number: 2, Epoch: 1, Nonce: 1 << 63}, End: 4}
	return &Point{
		Header:         Header{"old", meta.Point{Number: 7, State: meta.PointComplete, Time: noon.UnixMilli(), Topics: 3, Partitions: 4}},
		NextProducerID: 1000,
		Topics: []Topic{
			{Name: "audit", ID: meta.UUID{3}, Replicas: 1, Partitions: []Partition{{}}},
			{Name: "connect-offsets", ID: meta.UUID{2}, Role: Connect, Replicas: 1, Partitions: []Partition{{}}},
			{
				Name: "orders", ID: meta.UUID{1}, Replicas: 3,
				Settings: meta.Settings{{Key: "leader.replication.throttled.replicas", Value: "0:7"}, {Key: "segment.ms", Value: "9"}},
				Partitions: []Partition{
					{Start: 2, End: 9, Stable: 5, LeaderEpoch: 6, Pointer: pointer, Bytes: 70, Oldest: noon.UnixMilli()}, {},
				},
			},
		},
		Groups: []Group{
			{ID: "billing", Offsets: []Offset{{meta.UUID{1}, 0, 12, "m"}, {meta.UUID{1}, 1, 0, ""}, {meta.UUID{2}, 0, 0, ""}}},
			{ID: "workers", Share: true, Offsets: []Offset{{meta.UUID{3}, 0, 0, ""}}},
		},
		Access: []meta.Record{
			meta.ACLRecord{ACL: meta.ACL{Name: "orders"}},
			meta.ScramRecord{ScramUser: meta.ScramUser{Name: "admin"}, Scram: exampleScram},
			meta.ScramRecord{ScramUser: meta.ScramUser{Name: "alice"}, Scram: exampleScram},
		},
	}
}

var exampleScram = meta.Scram{Salt: []byte{1}, StoredKey: []byte{2}, ServerKey: []byte{3}}

func imageOf(t *testing.T, img *meta.Image, records ...meta.Record) *meta.Image {
	t.Helper()
	img, _, err := img.With(records)
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func topicRecords(name string, id meta.UUID, leaders ...int32) []meta.Record {
	records := []meta.Record{meta.TopicRecord{Name: name, ID: id}}
	for i, leader := range leaders {
		state := meta.Partition{Replicas: []int32{1}, Dirs: make([]meta.UUID, 1), Leader: leader}
		records = append(records, meta.PartitionRecord{Topic: id, Index: int32(i), Partition: state})
	}
	return records
}

func TestPointIsReadBackOrRefused(t *testing.T) {
	t.Parallel()
	want := examplePoint()
	object := want.Encode()
	if got, err := Decode(object); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("read %+v, %v; want %+v", got, err, want)
	}
	for i := range object {
		flipped := bytes.Clone(object)
		flipped[i] ^= 4
		if _, err := Decode(flipped); !errors.Is(err, ErrDamaged) {
			t.Fatalf("a flipped bit in byte %d gives %v, want ErrDamaged", i, err)
		}
		if _, err := Decode(object[:i]); !errors.Is(err, ErrDamaged) {
			t.Fatalf("the first %d bytes give %v, want ErrDamaged", i, err)
		}
	}
	object[len(magic)] = namedGroupsVersion + 1
	if _, err := DecodeHeader(appendChecksum(object[:HeaderSize-4])); err == nil || !strings.Contains(err.Error(), "newer version") {
		t.Errorf("a later format gives %v, want the advice of a newer version", err)
	}
}

func TestLongestHeaderFits(t *testing.T) {
	t.Parallel()
	cut := &Cut{problems: slices.Repeat([]string{strings.Repeat("é", 2000)}, 100_000)}
	summary := meta.Point{Number: 1 << 62, Time: 1 << 62, Topics: 1 << 30, Partitions: 1 << 30, Bytes: 1 << 62, Problem: cut.Problem()}
	want := Header{strings.Repeat("c", maxClusterID), summary}
	if got, err := DecodeHeader((&Point{Header: want}).Encode()); err != nil || got != want {
		t.Errorf("read %+v, %v; want %+v", got, err, want)
	}
}

func FuzzDecode(f *testing.F) {
	object := examplePoint().Encode()
	f.Add(object[HeaderSize : len(object)-4])
	f.Fuzz(func(t *testing.T, content []byte) {
		p, err := Decode(appendChecksum(append(object[:HeaderSize:HeaderSize], content...)))
		if err != nil {
			return
		}
		if again, err := Decode(p.Encode()); err != nil || !bytes.Equal(again.Encode(), p.Encode()) {
			t.Errorf("%+v is read back as %+v, %v", p, again, err)
		}
	})
}

func TestNamesInTheStore(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"", "..", "a/b", `a\b`, "a b", strings.Repeat("a", 256)} {
		if CheckCluster(id) == nil {
			t.Errorf("%q is accepted as the id of a cluster", id)
		}
	}
	number, ok := PointNumber(strings.TrimPrefix(PointKey("c", 12), PointsPrefix("c")))
	if _, other := PointNumber("12"); !ok || number != 12 || other {
		t.Errorf("the key of point 12 gives %d, %t, and another name %t; want 12, true, false", number, ok, other)
	}
}

func TestSchedule(t *testing.T) {
	t.Parallel()
	point := func(number int64, state meta.PointState, age time.Duration) meta.Record {
		return meta.PointRecord{Point: meta.Point{Number: number, State: state, Time: noon.Add(-age).UnixMilli()}}
	}
	const complete, partial, day = meta.PointComplete, meta.PointPartial, 24 * time.Hour
	restore := meta.RestoreRecord{Restore: meta.Restore{State: meta.RestoreRunning, Point: 1}}
	damaged := meta.PointRecord{Point: meta.Point{Number: 2, State: complete, Time: noon.Add(-2 * day).UnixMilli(), Problem: "damage"}}
	for _, c := range []struct {
		name    string
		records []meta.Record
		due     bool
		expired []int64
	}{
		{"no point", nil, true, nil},
		{"a recent one", []meta.Record{point(1, complete, 2*day), point(2, complete, time.Minute)}, false, []int64{1}},
		{"the only complete one", []meta.Record{point(1, complete, 3*day), point(2, partial, 2*day)}, true, []int64{2}},
		{"a recent partial one", []meta.Record{point(1, partial, time.Minute)}, false, nil},
		{"an older partial one", []meta.Record{point(1, partial, 20*time.Minute)}, true, nil},
		{"one from the future", []meta.Record{point(1, complete, -day)}, true, nil},
		{"one that is being restored", []meta.Record{point(1, complete, 3*day), point(2, complete, 2*day), restore}, true, nil},
		{"a damaged one after the last intact one", []meta.Record{point(1, complete, 3*day), damaged}, true, nil},
		{"an unfinished one", []meta.Record{point(1, meta.PointCut, 2*day)}, true, nil},
	} {
		img := imageOf(t, meta.Empty(), c.records...)
		due, expired := Due(img, noon, time.Hour), Expired(img, steady.At(noon), day)
		if due != c.due || !slices.Equal(expired, c.expired) {
			t.Errorf("%s: due %t, expired %v; want %t, %v", c.name, due, expired, c.due, c.expired)
		}
	}
	if Due(meta.Empty(), noon, 0) {
		t.Error("a point is due with the interval 0")
	}
	img := imageOf(t, meta.Empty(), point(2, complete, 0), meta.RemovePointRecord{Number: 3})
	leftOver, unknown := Reconcile(img, []int64{1, 2, 3, 4})
	if !slices.Equal(leftOver, []int64{1, 3}) || !slices.Equal(unknown, []int64{4}) {
		t.Errorf("left over %v, unknown %v; want [1 3], [4]", leftOver, unknown)
	}
}

func TestPartitionWithoutLeaderMakesThePointPartial(t *testing.T) {
	t.Parallel()
	img := imageOf(t, meta.Empty(), topicRecords("orders", meta.UUID{1}, meta.NoLeader, 1, 1)...)
	cut := NewCut(1, img, simScope)
	for _, step := range []Step{Starts, Ends, Upload} {
		cut.Begin(step)
		for _, task := range cut.Calls()[1].Tasks {
			if step != Upload || task.Index == 1 { // The last leader does not answer.
				cut.Record(task.Key, Result{Partition: Partition{End: 5, Stable: 4}})
			}
		}
		cut.End()
	}
	p := cut.Point(1, 0, img, func(Key) Partition { return Partition{End: 8, Stable: 8} })
	want := []Partition{{End: 8, Stable: 8}, {End: 5, Stable: 4}, {End: 5, Stable: 4}}
	if got := p.Topics[0].Partitions; !slices.Equal(got, want) {
		t.Errorf("the partitions are %+v, want %+v", got, want)
	}
	if d := p.Describe(); d.State != backupapi.Partial || d.Problem != "orders-0: it has no leader (and 1 more)" {
		t.Errorf("the point is %s because of %q, want partial because of orders-0", d.State, d.Problem)
	}
}

func TestRestorePlan(t *testing.T) {
	t.Parallel()
	records := append(topicRecords("audit", meta.UUID{9}, 1), meta.BrokerRecord{Broker: meta.Broker{ID: 1}},
		meta.BrokerRecord{Broker: meta.Broker{ID: 2}}, meta.ScramRecord{ScramUser: meta.ScramUser{Name: "admin", Mechanism: 2}})
	target := Target{
		Image: imageOf(t, meta.Empty(), records...), Now: noon.Add(time.Hour), AuditTopic: "audit",
		Retention: func(_ string, settings map[string]string) int64 {
			return map[string]int64{"": 1000, "-1": -1}[settings["retention.ms"]]
		},
	}
	plan, topics, err := Restore(examplePoint(), backupapi.Selection{All: true}, target)
	if err != nil {
		t.Fatal(err)
	}
	want := backupapi.PlannedTopic{Name: "orders", As: "orders", Partitions: 2, Replicas: 2, Offsets: 7, Bytes: 70, Expires: true}
	want.ReducedFrom = 3
	if !slices.Equal(plan.Topics, []backupapi.PlannedTopic{want}) || len(plan.Skipped) != 2 {
		t.Errorf("topics %+v, skipped %+v; want %+v, and the other two skipped", plan.Topics, plan.Skipped, want)
	}
	if plan.Groups != 1 || plan.ACLs != 1 || plan.Users != 1 || !slices.Equal(plan.KeptUsers, []string{"admin"}) {
		t.Errorf("%+v, want one group, ACL and user, and admin kept", plan)
	}
	if got := topics[0]; got.LeaderEpoch != 6 || !reflect.DeepEqual(got.Settings, map[string]string{"segment.ms": "9"}) {
		t.Errorf("%+v, want leader epoch 6 and no throttle", got)
	}
	forever := backupapi.Selection{Topic: "orders", As: "copy", Configs: map[string]string{"retention.ms": "-1"}}
	plan, _, err = Restore(examplePoint(), forever, target)
	if err != nil || plan.Topics[0].As != "copy" || plan.Topics[0].Expires || plan.Groups+plan.ACLs > 0 {
		t.Errorf("one topic gives %+v, %v; want only copy, which does not expire", plan, err)
	}
	target.AuditTopic = ""
	for want, s := range map[string]backupapi.Selection{
		"topic audit exists":        {Topic: "orders", As: "audit"},
		"these topics exist: audit": {All: true},
		`no topic "order"`:          {Topic: "order"},
		`no topic "audi"`:           {All: true, Except: []string{"audi"}},
		"of one topic or of all":    {},
	} {
		if _, _, err := Restore(examplePoint(), s, target); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v gives %v, want %q", s, err, want)
		}
	}
}

func TestRestoreGoesThroughItsSteps(t *testing.T) {
	t.Parallel()
	id := meta.UUID{8}
	restore := meta.Restore{ID: 5, State: meta.RestoreRunning, Groups: true}
	phase := func(p meta.ImportPhase) meta.Record {
		return meta.ImportRecord{Import: meta.Import{Topic: id, Phase: p, Hidden: true}}
	}
	img := imageOf(t, meta.Empty(), append(topicRecords("copy", id, 1, 1), phase(meta.ImportCopying),
		meta.RestoreRecord{Restore: restore}, meta.RestoredTopicRecord{ID: id, Source: meta.UUID{1}})...)
	r := NewRestoring(restore, examplePoint())

	tasks := r.Next(img).Calls[1].Tasks
	r.Record(tasks[0], Result{Err: "an object is missing", Stuck: true, Partition: Partition{End: 4}})
	r.Record(tasks[1], Result{})
	r.Record(r.Next(img).Calls[1].Tasks[0], Result{Again: true})
	text, stuck := r.Obstacle()
	if want := (backupapi.Progress{Partitions: 2, Done: 1, Offsets: 7, Copied: 2}); r.Progress() != want || !stuck {
		t.Errorf("progress %+v, obstacle %q; want %+v, and stuck while the task is tried again", r.Progress(), text, want)
	}
	r.Record(tasks[0], Result{})
	if round := r.Next(img); len(round.Seal) != 2 {
		t.Fatalf("with all records in place the round is %+v, want the seal", round)
	}
	elected := *img.Partition("copy", 1)
	elected.LeaderEpoch++
	img = imageOf(t, img, meta.PartitionRecord{Topic: id, Index: 1, Partition: elected})
	if round := r.Next(img); round.Seal != nil || len(round.Calls[1].Tasks) != 1 {
		t.Fatalf("after an election the round is %+v, want a task for the new leader", round)
	}
	if round := r.Next(imageOf(t, img, phase(meta.ImportEnding))); round.End || len(round.Calls) > 0 {
		t.Fatalf("before the barriers the round is %+v, want nothing", round)
	}
	img = imageOf(t, img, phase(meta.ImportEnded))
	if round := r.Next(img); !round.CreateOffsetsTopic || round.End {
		t.Fatalf("without coordinators the round is %+v, want their topic", round)
	}
	img = imageOf(t, img, topicRecords(internaltopic.Offsets, meta.UUID{9}, 1)...)
	task := r.Next(img).Calls[1].Tasks[0]
	groups, err := DecodeGroups(task.Groups)
	want := []Group{{ID: "billing", Offsets: []Offset{{id, 0, 9, "m"}, {id, 1, 0, ""}}}}
	if err != nil || !reflect.DeepEqual(groups, want) {
		t.Errorf("the offsets are %+v, %v; want %+v", groups, err, want)
	}
	r.Record(task, Result{})
	if round := r.Next(img); !round.End || r.Access() != nil {
		t.Errorf("the last round is %+v with the access rules %v, want the end without any", round, r.Access())
	}
}

func TestRestoresThatAreRefused(t *testing.T) {
	t.Parallel()
	target := Target{Image: meta.Empty(), AuditTopic: "audit", Retention: func(string, map[string]string) int64 { return -1 }}
	for _, name := range []string{internaltopic.Offsets, internaltopic.Transactions, "__share_group_state", "audit"} {
		_, _, err := Restore(examplePoint(), backupapi.Selection{Topic: "orders", As: name}, target)
		if err == nil || !strings.Contains(err.Error(), "itself writes to") {
			t.Errorf("a restore as %s gives %v, want a refusal", name, err)
		}
	}
	if _, _, err := Restore(&Point{}, backupapi.Selection{All: true}, target); err == nil || !strings.Contains(err.Error(), "is empty") {
		t.Errorf("an empty point gives %v, want a refusal", err)
	}
}

func TestPointDuringTheRestoreOfAClusterIsPartial(t *testing.T) {
	t.Parallel()
	for all, want := range map[bool]meta.PointState{true: meta.PointPartial, false: meta.PointComplete} {
		img := imageOf(t, meta.Empty(), meta.RestoreRecord{Restore: meta.Restore{State: meta.RestoreRunning, Access: all}})
		if got := NewCut(1, img, simScope).Point(1, 0, img, nil).Summary.State; got != want {
			t.Errorf("with --all=%t the point has the state %d, want %d", all, got, want)
		}
	}
}

func TestTopicThatIsDeletedDuringAPointKeepsItsSettings(t *testing.T) {
	t.Parallel()
	compact := meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "orders"}, Key: "cleanup.policy"}
	compact.Value = new("compact")
	img := imageOf(t, meta.Empty(), append(topicRecords("orders", meta.UUID{1}, 1), compact)...)
	replaced := imageOf(t, meta.Empty(), topicRecords("orders", meta.UUID{2}, 1)...)
	if got := NewCut(1, img, simScope).Point(1, 0, replaced, nil).Topics[0].Settings.Map(); got["cleanup.policy"] != "compact" {
		t.Errorf("the settings are %v, want cleanup.policy=compact", got)
	}
}
