// SPDX-License-Identifier: Apache-2.0

package link

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/testing/assert"
)

const deliveryLimit = "share.delivery.count.limit"

var promotion = linkstatus.Request{Action: linkstatus.Promote, TimeoutMillis: 40_000, Waiver: linkstatus.Waiver{Stopped: true}}

// setQueue gives the source's group jobs exactly these keys and values, and lets rounds pass.
func (s *testSite) setQueue(pairs ...string) {
	values := map[string]plan.SourceValue{}
	for i := 0; i < len(pairs); i += 2 {
		values[pairs[i]] = plan.SourceValue{Text: pairs[i+1], Own: true}
	}
	s.change(func(now *scene) { now.queueSettings = values })
	settle()
}

func (s *testSite) queue() string {
	return fmt.Sprint(s.image().Settings(meta.GroupResource, "jobs").Map())
}

func (s *testSite) record(r meta.Record) {
	assert.NoError(s.t, s.commit(func(*meta.Image) ([]meta.Record, error) { return []meta.Record{r}, nil }))
}

func TestAGroupThatHasNotRunFollowsTheSourceUntilThePromotion(t *testing.T) {
	t.Parallel()
	simulate(t, func(s *testSite) {
		s.createLink()
		s.setQueue(deliveryLimit, "3")
		assert.Equal(t, "the first copy", s.queue(), "map[share.delivery.count.limit:3]")

		s.change(func(now *scene) { now.controllerErr = errDenied })
		s.setQueue(deliveryLimit, "4")
		s.change(func(now *scene) { now.controllerErr = nil })
		s.setQueue(deliveryLimit, "5", config.ShareOrder, "key")
		s.do(promotion)
		s.setQueue()
		assert.Equal(t, "the settings after the promotion", s.queue(), "map[gregor.share.order:key share.delivery.count.limit:5]")
		assert.Equal(t, "what is left out", len(s.status().Skipped), 0)
	})
}

// The group may have moved here by another link, after which somebody cleans up the source.
func TestAGroupWithoutCopiedOffsetsLosesNoSetting(t *testing.T) {
	t.Parallel()
	simulate(t, func(s *testSite) {
		s.createLink()
		s.setQueue(deliveryLimit, "3")
		s.setQueue()
		assert.Equal(t, "the settings", s.queue(), "map[share.delivery.count.limit:3]")
		wantPart(t, "the status", s.obstacles(), "settings of group jobs The source no longer has its "+deliveryLimit)
	})
}

func TestAGroupThatHasNotRunKeepsItsOwnSettings(t *testing.T) {
	t.Parallel()
	for what, before := range map[string]func(*testSite){
		"a change of the copy":     func(s *testSite) { s.setQueue(deliveryLimit, "3") },
		"the same as the source's": func(*testSite) {},
	} {
		simulate(t, func(s *testSite) {
			s.createLink()
			before(s)
			jobs := meta.Resource{Type: meta.GroupResource, Name: "jobs"}
			s.record(meta.ConfigRecord{Resource: jobs, Key: deliveryLimit, Value: new("7")})
			s.setQueue(deliveryLimit, "7")
			s.setQueue(deliveryLimit, "4")
			assert.Equal(t, "the settings that are "+what, s.queue(), "map[share.delivery.count.limit:7]")
			wantPart(t, "the status", s.obstacles(), "settings of group jobs It has other settings of its own")
		})
	}
}

func TestOmittedSettingsAreReportedAlsoAfterThePromotion(t *testing.T) {
	t.Parallel()
	const lockDuration = "share.record.lock.duration.ms"
	for want, pairs := range map[string][]string{
		"does not accept its gregor.share.order": {config.ShareOrder, "partition"},
		lockDuration + " must be in the range":   {lockDuration, "600000"},
	} {
		simulate(t, func(s *testSite) {
			s.createLink()
			s.setQueue(pairs...)
			wantPart(t, "the status", s.obstacles(), want)
			s.do(promotion)
			wantPart(t, "the status after the promotion", s.obstacles(), want)
		})
	}
}

func TestTheSettingsOfAnUnselectedGroupAreNotCopied(t *testing.T) {
	t.Parallel()
	simulate(t, func(s *testSite) {
		s.do(linkstatus.Request{Action: linkstatus.Create, Topics: []string{".*"}, Groups: []string{"g"}})
		s.setQueue(deliveryLimit, "3")
		assert.Equal(t, "the settings", s.queue(), "map[]")
	})
}

func TestARefusedListingOfGroupsHoldsUpNothing(t *testing.T) {
	t.Parallel()
	simulate(t, func(s *testSite) {
		s.change(func(now *scene) {
			now.listingErr = kerr.ClusterAuthorizationFailed
			now.groupSettings = map[string]plan.SourceValue{deliveryLimit: {Text: "3", Own: true}}
		})
		check := linkstatus.Request{Action: linkstatus.Check, Link: "old", Topics: []string{".*"}, Groups: []string{".*"}}
		preview := assert.Must(s.service.Do(&check)).Preview
		assert.Equal(t, "the problems of the preview", len(preview.Problems), 0)
		wantPart(t, "what the preview leaves out", fmt.Sprint(preview.LeftOut), plan.UnstartedSettings)

		s.createLink()
		listings := s.current().listings
		settle()
		assert.Equal(t, "the listings soon after a refusal", s.current().listings, listings)
		assert.Equal(t, "the settings of the group that has run", len(s.image().Settings(meta.GroupResource, "g")), 1)

		s.do(promotion)
		assert.Equal(t, "the state", s.status().Mirrors[0].State, linkstatus.Promoted)
		assert.Equal(t, "the promotion has asked again", s.current().listings > listings, true)
		wantPart(t, "the status", s.obstacles(), plan.UnstartedSettings)
	})
}
