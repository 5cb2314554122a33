// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/broker/meta/schema"
	"gregor/internal/broker/node/topics"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/partition"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// This file has the fixture: the Service of a cluster's only broker in simulated time, with real logs and a controller
// that commits at once. The source and the coordinators are scripted. Whole clusters are tested in internal/testing/sim.

const brokerID, brokerEpoch = 1, 10

// scene is what the source and the coordinators answer. The source has the topic t with one partition, and the group g.
type scene struct {
	clusterID string
	topicID   meta.UUID // zero if the topic is deleted
	leaders   []plan.Leader
	start     int64
	end       int64
	settings  map[string]plan.SourceValue
	committed int64 // by the group
	links     []linkstatus.Link

	groupSettings map[string]plan.SourceValue
	// queueSettings are those of the group jobs, which has not run yet. listings counts the requests for such groups.
	queueSettings map[string]plan.SourceValue
	listingErr    error
	listings      int

	describeErr, topicErr, settingsErr, groupsErr, offsetsErr, fetchErr error

	controllerErr error
	outcome       plan.Outcome
	applied       int64 // the group's offset in this cluster
}

type testSite struct {
	t       *testing.T
	service *Service
	table   *replica.Table
	env     metaplan.Env
	began   time.Time     // when the third record was written; the first two are hours apart
	turn    chan struct{} // held during a change of the metadata

	mu    sync.Mutex // guards the rest; a leaf
	img   *meta.Image
	scene scene
}

// simulate runs a test in which the source has three records, of which the group has read two.
func simulate(t *testing.T, test func(*testSite)) {
	settings := assert.Must(config.Load(config.Options{}))
	synctest.Test(t, func(t *testing.T) {
		s := &testSite{t: t, service: New(), turn: make(chan struct{}, 1), img: meta.Empty(), began: time.Now()}
		s.env = metaplan.Env{Random: rand.NewPCG(1, 2), Schema: schema.Schema{Live: config.NewLive(settings)}, Replication: 1}
		s.scene = scene{
			clusterID: "source", topicID: meta.UUID{7}, leaders: []plan.Leader{{Broker: 5}}, end: 3, committed: 2,
			settings: map[string]plan.SourceValue{},
		}

		noCheck := func(string, config.SchemaChecks) func(batch.View) error { return nil }
		s.table = replica.NewTable(replica.Config{
			NodeID: brokerID, Controller: s,
			Topic: func(img *meta.Image, name string) *replica.TopicConfig {
				return topics.ReplicaConfig(settings.Broker(), img, name, noCheck)
			},
		})
		dir := assert.Must(storage.OpenDir(storage.DirConfig{FS: vfs.NewMem(), Path: "/d", Events: s.table.Events(), NodeID: brokerID}))
		s.table.AddDir(dir)
		defer func() {
			s.service.Close()
			s.table.Close()
			assert.NoError(t, dir.Close())
		}()

		assert.NoError(t, s.commit(func(*meta.Image) ([]meta.Record, error) {
			return []meta.Record{
				meta.ClusterRecord{ID: "target"},
				meta.BrokerRecord{Broker: meta.Broker{ID: brokerID, Epoch: brokerEpoch}},
			}, nil
		}))
		s.table.Strays(s.image())
		s.table.Registered(brokerEpoch)
		s.service.Start(Config{
			NodeID: brokerID, Image: s.image, Table: s.table, Controller: s, Coordinators: s, Now: time.Now,
			Settings:     func() config.Link { return config.Link{} },
			TopicDefault: func(string) (string, bool) { return "", false },
			Open:         func(string) Source { return scriptedSource{s} },
			Log:          slog.New(slog.DiscardHandler),
		})
		test(s)
	})
}

func (s *testSite) image() *meta.Image {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.img
}

func (s *testSite) current() scene {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.scene
}

func (s *testSite) change(change func(*scene)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.scene)
}

// settle lets several rounds pass.
func settle() {
	time.Sleep(6 * roundPause)
	synctest.Wait()
}

// do sends a request that must succeed about the link "old", and lets it take effect.
func (s *testSite) do(req linkstatus.Request) {
	s.t.Helper()
	req.Link = "old"
	_, err := s.service.Do(&req)
	assert.NoError(s.t, err)
	settle()
}

func (s *testSite) createLink() {
	s.t.Helper()
	s.do(linkstatus.Request{Action: linkstatus.Create, Topics: []string{".*"}, Groups: []string{".*"}})
}

func (s *testSite) status() linkstatus.Link {
	s.t.Helper()
	resp, err := s.service.Do(&linkstatus.Request{Action: linkstatus.Status, Link: "old"})
	assert.NoError(s.t, err)
	return resp.Links[0]
}

// copied describes the mirror's state, its log and the group's offset.
func (s *testSite) copied() string {
	p := s.table.Named("t", 0)
	if p == nil {
		return "no mirror"
	}
	return fmt.Sprintf("%s %d-%d, group at %d", s.status().Mirrors[0].State, p.LogStart(), p.HighWatermark(), s.current().applied)
}

func (s *testSite) commit(decide func(*meta.Image) ([]meta.Record, error)) error {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	if err := s.current().controllerErr; err != nil {
		return err
	}
	records, err := decide(s.image())
	if err != nil {
		return err
	}

	img, delta, err := s.image().With(records)
	if err == nil {
		err = s.table.Apply(delta)
	}
	if err != nil {
		s.t.Errorf("applying %+v: %v", records, err)
		return err
	}
	s.mu.Lock()
	s.img = img
	s.mu.Unlock()
	s.service.Changed()
	return nil
}

func (s *testSite) CommandLink(_ context.Context, c metaplan.LinkCommand) error {
	return s.commit(func(img *meta.Image) ([]meta.Record, error) {
		return metaplan.CommandLink(img, &c, time.Now().UnixMilli(), s.env)
	})
}

func (s *testSite) RunLinkRound(_ context.Context, r metaplan.LinkRound) (refused map[string]string, _ error) {
	err := s.commit(func(img *meta.Image) (records []meta.Record, err error) {
		records, refused, err = metaplan.RunLinkRound(img, &r, time.Now().UnixMilli(), s.env)
		return records, err
	})
	return refused, err
}

func (s *testSite) ReportImports(_ context.Context, r metaplan.ImportReport) error {
	r.Broker, r.BrokerEpoch = brokerID, brokerEpoch
	return s.commit(func(img *meta.Image) ([]meta.Record, error) {
		return metaplan.ReportImports(img, &r, time.Now().UnixMilli())
	})
}

func (*testSite) RaiseEpoch([16]byte, int32, int32)               {}
func (*testSite) LeaveISR([16]byte, int32, int32)                 {}
func (*testSite) ChangeISR([16]byte, int32, *partition.ISRChange) {}

func (*testSite) Find(string) (int32, bool) { return brokerID, true }

func (s *testSite) Apply(_ context.Context, c *plan.GroupCopy, _ int64) plan.Outcome {
	outcome := s.current().outcome
	if outcome == (plan.Outcome{}) {
		s.change(func(now *scene) { now.applied = c.Offsets[0].Offset })
	}
	return outcome
}

// scriptedSource answers from the scene. All its records have the leader epoch 0.
type scriptedSource struct{ site *testSite }

func (s scriptedSource) Describe(context.Context, []string) (*plan.Cluster, error) {
	now := s.site.current()
	cluster := &plan.Cluster{ID: now.clusterID, Topics: map[string]*plan.SourceTopic{}}
	if now.topicID != (meta.UUID{}) {
		cluster.Topics["t"] = &plan.SourceTopic{ID: now.topicID, Replicas: 3, Leaders: now.leaders, Err: now.topicErr}
	}
	return cluster, now.describeErr
}

func (s scriptedSource) TopicSettings(context.Context, []string) (map[string]plan.SourceSettings, error) {
	now := s.site.current()
	return map[string]plan.SourceSettings{"t": {Values: now.settings, Err: now.settingsErr}}, nil
}

func (s scriptedSource) GroupSettings(context.Context, []string) (map[string]plan.SourceSettings, error) {
	now := s.site.current()
	return map[string]plan.SourceSettings{"g": {Values: now.groupSettings}, "jobs": {Values: now.queueSettings}}, nil
}

func (s scriptedSource) GroupsWithSettings(context.Context) ([]string, error) {
	s.site.change(func(now *scene) { now.listings++ })
	now := s.site.current()
	if now.listingErr != nil || len(now.queueSettings) == 0 {
		return nil, now.listingErr
	}
	return []string{"jobs"}, nil
}

func (s scriptedSource) Groups(_ context.Context, wanted func(string) bool) ([]plan.SourceGroup, error) {
	now := s.site.current()
	if now.groupsErr != nil || !wanted("g") {
		return nil, now.groupsErr
	}
	return []plan.SourceGroup{{ID: "g", Offsets: []plan.GroupOffset{{Topic: "t", Offset: now.committed}}}}, nil
}

func (s scriptedSource) Starts(_ context.Context, _ int32, asked []plan.Position) []plan.Offset {
	now := s.site.current()
	return slices.Repeat([]plan.Offset{{Offset: now.start, Err: now.offsetsErr}}, len(asked))
}

func (s scriptedSource) Ends(_ context.Context, _ int32, asked []plan.Position) []plan.Offset {
	now := s.site.current()
	return slices.Repeat([]plan.Offset{{Offset: now.end, Err: now.offsetsErr}}, len(asked))
}

func (s scriptedSource) EpochEnds(ctx context.Context, broker int32, asked []plan.Position) []plan.Offset {
	return s.Ends(ctx, broker, asked)
}

func (s scriptedSource) Sizes(ctx context.Context, broker int32, asked []plan.Position) []plan.Offset {
	return s.Ends(ctx, broker, asked)
}

func (s scriptedSource) Sample(_ context.Context, _ int32, samples []plan.Sample, _ int32) []plan.Fetched {
	return slices.Repeat([]plan.Fetched{{Err: s.site.current().fetchErr}}, len(samples))
}

func (s scriptedSource) Session(int32) Session {
	return &scriptedSession{site: s.site, wanted: map[int32]plan.Position{}}
}

func (s scriptedSource) Links(context.Context) ([]linkstatus.Link, error) {
	return s.site.current().links, nil
}

func (scriptedSource) Access(context.Context) (*linkstatus.Access, error) {
	return nil, errors.New("the ACLs are not readable")
}

func (scriptedSource) OngoingProducers(context.Context) map[int64]bool { return nil }
func (scriptedSource) TopicACLs(context.Context) []linkstatus.ACL      { return nil }
func (scriptedSource) Close()                                          {}

type scriptedSession struct {
	site   *testSite
	wanted map[int32]plan.Position
}

func (s *scriptedSession) Want(p plan.Position, _ int32) { s.wanted[p.Partition] = p }
func (s *scriptedSession) Drop(p plan.Position)          { delete(s.wanted, p.Partition) }

func (s *scriptedSession) Fetch(ctx context.Context, _ int32) (fetched []plan.Fetched, complete bool, _ error) {
	if err := wait.Sleep(ctx, 500*time.Millisecond); err != nil {
		return nil, false, err
	}
	now := s.site.current()
	if now.fetchErr != nil {
		return nil, false, now.fetchErr
	}

	for _, p := range s.wanted {
		f := plan.Fetched{TopicID: p.TopicID, Partition: p.Partition, Start: now.start, HighWatermark: now.end}
		switch {
		case p.TopicID != now.topicID:
			f.Err = kerr.UnknownTopicID
		case p.Offset < now.start || p.Offset > now.end:
			f.Err = kerr.OffsetOutOfRange
		}
		for offset := p.Offset; f.Err == nil && offset < now.end; offset++ {
			b := batch.NewBuilder(batch.None)
			b.SetBaseOffset(offset)
			b.Append(s.site.began.Add(time.Duration(min(offset-2, 0))*time.Hour).UnixMilli(), nil, []byte("value"))
			record := assert.Must(b.Bytes())
			record.SetLeaderEpoch(0)
			f.Records = append(f.Records, record...)
		}
		fetched = append(fetched, f)
	}
	return fetched, true, nil
}
