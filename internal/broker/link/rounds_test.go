// SPDX-License-Identifier: Apache-2.0

package link

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/testing/assert"
)

// obstacles has all that a status says is wrong.
func (s *testSite) obstacles() string {
	l := s.status()
	text := fmt.Sprint(l.Unreachable, l.OffsetsWait, l.Skipped)
	for _, m := range l.Mirrors {
		text += fmt.Sprint(m.Problem, m.Obstacle, m.UnknownSettings)
	}
	return text
}

// In each case the source also gets two more records, which its group reads.
func TestMirrorAndOffsetsDuringAFault(t *testing.T) {
	t.Parallel()
	const caughtUp, heldBack, stopped = "copying 0-5, group at 5", "copying 0-3, group at 2", "stopped 0-3, group at 2"
	for _, c := range []struct {
		what          string
		fault         func(*scene)
		during, named string
		afterRepair   string
	}{
		{"no fault", func(*scene) {}, caughtUp, "", caughtUp},
		{"fetches that fail", func(s *scene) { s.fetchErr = errDenied }, heldBack, "The fetch from broker 5 of the source has failed", caughtUp},
		{"a source that is away", func(s *scene) { s.describeErr, s.fetchErr = errDenied, errDenied }, heldBack, "it is denied", caughtUp},
		{"an address that leads elsewhere", func(s *scene) { s.clusterID, s.fetchErr = "third", errDenied }, heldBack, "now leads to cluster third", caughtUp},
		{"no leader", func(s *scene) { s.leaders, s.fetchErr = []plan.Leader{{Broker: -1}}, errDenied }, heldBack, "has no leader", caughtUp},
		{"a topic that may not be described", func(s *scene) { s.topicErr, s.fetchErr = errDenied, errDenied }, heldBack, "it is denied", caughtUp},
		{"offsets that are not told", func(s *scene) { s.offsetsErr = errDenied }, "copying 0-5, group at 2", "The end of t-0 in the source is not known", caughtUp},
		{"groups that are not told", func(s *scene) { s.groupsErr = errDenied }, "copying 0-5, group at 2", "The source's groups cannot be read", caughtUp},
		{"settings that are not told", func(s *scene) { s.settingsErr = errDenied }, caughtUp, "it is denied", caughtUp},
		{"an unknown setting", func(s *scene) { s.settings = map[string]plan.SourceValue{"of.tomorrow": {Text: "1", Own: true}} }, caughtUp, "of.tomorrow", caughtUp},
		{"a group that works here", func(s *scene) { s.outcome.InUse = true }, "copying 0-5, group at 2", "", caughtUp},
		{"a topic that is created again", func(s *scene) { s.topicID = meta.UUID{8} }, stopped, "created again", stopped},
		{"lost records", func(s *scene) { s.end, s.committed = 2, 2 }, stopped, "lost", stopped},
	} {
		simulate(t, func(s *testSite) {
			s.createLink()
			assert.Equal(t, "the copy before "+c.what, s.copied(), heldBack)

			healthy := s.current()
			healthy.end, healthy.committed = 5, 5
			s.change(func(now *scene) {
				*now = healthy
				c.fault(now)
			})
			settle()
			assert.Equal(t, "the copy during "+c.what, s.copied(), c.during)
			wantPart(t, "the status during "+c.what, s.obstacles(), c.named)

			s.change(func(now *scene) { *now = healthy })
			settle()
			assert.Equal(t, "the copy after "+c.what, s.copied(), c.afterRepair)
		})
	}
}

func TestMirrorFollowsTheSource(t *testing.T) {
	t.Parallel()
	simulate(t, func(s *testSite) {
		s.createLink()
		s.change(func(now *scene) {
			now.start = 1
			now.settings = map[string]plan.SourceValue{"retention.ms": {Text: "777", Own: true}}
		})
		settle()
		retention, _ := s.image().Settings(meta.TopicResource, "t").Get("retention.ms")
		assert.Equal(t, "retention.ms", retention, "777")
		assert.Equal(t, "the copy after a deletion of records", s.copied(), "copying 1-3, group at 2")

		s.do(linkstatus.Request{Action: linkstatus.Pause})
		s.change(func(now *scene) { now.start, now.end = 6, 8 })
		settle()
		assert.Equal(t, "the paused copy", s.copied(), "paused 1-3, group at 2")

		s.do(linkstatus.Request{Action: linkstatus.Resume})
		assert.Equal(t, "the resumed copy", s.copied(), "copying 6-8, group at 2")
		assert.Equal(t, "the missed records", s.status().Mirrors[0].Missed, []linkstatus.Range{{From: 3, To: 6}})
	})
}

func TestTopicWaitsForTheController(t *testing.T) {
	t.Parallel()
	simulate(t, func(s *testSite) {
		s.change(func(now *scene) { now.settingsErr = errDenied })
		s.createLink()
		assert.Equal(t, "the copy without the settings", s.copied(), "no mirror")

		s.change(func(now *scene) { now.settingsErr, now.controllerErr = nil, errDenied })
		settle()
		wantPart(t, "the status", s.obstacles(), "The controller does not record changes")

		s.change(func(now *scene) { now.controllerErr = nil })
		settle()
		assert.Equal(t, "the copy", s.copied(), "copying 0-3, group at 2")
	})
}

func TestWhatAPromotionWaitsFor(t *testing.T) {
	t.Parallel()
	gregor := func(readOnly string) func(*scene) {
		return func(s *scene) {
			s.settings = map[string]plan.SourceValue{"gregor.durable": {Text: "true"}, config.TopicReadOnly: {Text: readOnly}}
		}
	}
	stopped := linkstatus.Waiver{Stopped: true}
	for _, c := range []struct {
		what   string
		change func(*scene)
		waiver linkstatus.Waiver
		state  linkstatus.State
		named  string
	}{
		{"a read-only topic", gregor("true"), linkstatus.Waiver{}, linkstatus.Promoted, ""},
		{"a topic that takes writes", gregor("false"), stopped, linkstatus.Promoting, "The source still takes writes"},
		{"Kafka with producers that are declared stopped", func(*scene) {}, stopped, linkstatus.Promoted, ""},
		{"Kafka with a slow producer", func(*scene) {}, linkstatus.Waiver{}, linkstatus.Promoting, "--stopped"},
		{"records that are not copied", func(s *scene) { s.end, s.fetchErr = 4, errDenied }, stopped, linkstatus.Promoting, "it is denied"},
		{"offsets that cannot be stored", func(s *scene) { s.outcome.Err = "no disk" }, stopped, linkstatus.Promoting, "cannot be stored here: no disk"},
		{"groups that are not told", func(s *scene) { s.groupsErr = errDenied }, stopped, linkstatus.Promoting, "groups cannot be read"},
		{"settings that are not told", func(s *scene) { s.settingsErr = errDenied }, stopped, linkstatus.Promoting, "it is denied"},
	} {
		simulate(t, func(s *testSite) {
			s.createLink()
			s.change(c.change)
			s.do(linkstatus.Request{Action: linkstatus.Promote, TimeoutMillis: 40_000, Waiver: c.waiver})
			assert.Equal(t, "the state with "+c.what, s.status().Mirrors[0].State, c.state)
			wantPart(t, "the obstacle with "+c.what, s.status().Mirrors[0].Obstacle, c.named)

			if c.state == linkstatus.Promoting {
				settle()
				assert.Equal(t, "the state after the time-out with "+c.what, s.status().Mirrors[0].State, linkstatus.Copying)
			}
		})
	}
}

func TestWaiverHoldsForOnePromotion(t *testing.T) {
	t.Parallel()
	simulate(t, func(s *testSite) {
		s.createLink()
		s.change(func(now *scene) { now.outcome.Err = "no disk" })
		s.do(linkstatus.Request{Action: linkstatus.Promote, TimeoutMillis: 1000, Waiver: linkstatus.Waiver{Stopped: true}})

		s.change(func(now *scene) { now.outcome.Err = "" })
		s.do(linkstatus.Request{Action: linkstatus.Promote, TimeoutMillis: time.Hour.Milliseconds()})
		assert.Equal(t, "the state of the second promotion", s.status().Mirrors[0].State, linkstatus.Promoting)
	})
}

func TestFailoverReportsLaterWritesToTheSource(t *testing.T) {
	t.Parallel()
	simulate(t, func(s *testSite) {
		s.createLink()
		s.do(linkstatus.Request{Action: linkstatus.Failover})
		s.change(func(now *scene) { now.end, now.committed = 9, 9 })
		settle()

		mirror := s.status().Mirrors[0]
		assert.Equal(t, "the state", mirror.State, linkstatus.FailedOver)
		assert.Equal(t, "the records that were not copied", mirror.Written, []linkstatus.Range{{From: 3, To: 9}})
		assert.Equal(t, "the group's offset", s.current().applied, 2)

		s.do(linkstatus.Request{Action: linkstatus.Delete})
		assert.Equal(t, "the links that run after the deletion", len(s.service.Statuses())+len(s.service.Copied()), 0)
	})
}

// Whoever reads the status after a sync must learn that a group would lose its order.
func TestASyncReportsTheGroupSettingsThatItLeavesOut(t *testing.T) {
	t.Parallel()
	simulate(t, func(s *testSite) {
		s.createLink()
		ordered := map[string]plan.SourceValue{config.ShareOrder: {Text: "an order of a later release", Own: true}}
		for _, settings := range []map[string]plan.SourceValue{ordered, ordered, nil} {
			s.change(func(now *scene) { now.groupSettings = settings })
			assert.Must(s.service.Do(&linkstatus.Request{Action: linkstatus.Sync, Link: "old"}))
			synctest.Wait()
			assert.Equal(t, "settings that are left out", len(s.status().Skipped), len(settings))
		}
	})
}
