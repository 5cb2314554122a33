// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config/servicetopic"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/testing/assert"
)

// theirCopy describes a source with a copy of one of this cluster's topics, or with none if state is "".
func theirCopy(t *meta.Topic, state linkstatus.State, end int64) SourceLinks {
	return func() []linkstatus.Link {
		if state == "" {
			return nil
		}
		m := linkstatus.Mirror{Topic: t.Name, SourceID: meta.FormatUUID(t.ID), State: state, Ends: []linkstatus.End{{Offset: end}}}
		return []linkstatus.Link{{SourceCluster: "here", Mirrors: []linkstatus.Mirror{m}}}
	}
}

func TestWhichSkippedTopicsAreMissing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		auditTopic string
		theirs     linkstatus.State
		missing    bool
	}{
		"a client created it here": {"", "", true}, "the source mirrors it": {"", linkstatus.Copying, false},
		"it is left out by default": {"local", "", false}, "it is left out only on the way back": {"local", linkstatus.FailedOver, true},
	} {
		s := newSite()
		s.link.Reverse = true
		img, skipped := s.image(t), []linkstatus.Skipped{{Name: "local"}}
		selector := assert.Must(NewSelector(&s.link, servicetopic.List{Audit: []string{c.auditTopic}}))
		MarkMissing(img, selector, skipped, theirCopy(img.Topic("local"), c.theirs, 0))
		assert.Equal(t, name, skipped[0].Missing, c.missing)
	}
}

func TestTopicsThatLiveOnInTheSource(t *testing.T) {
	t.Parallel()
	s := newSite()
	s.end(in, false)
	img, source := s.image(t), &Cluster{Topics: map[string]*SourceTopic{"in": {ID: meta.UUID{9}}}}
	for state, want := range map[linkstatus.State]int{"": 1, linkstatus.Copying: 0, linkstatus.Promoted: 1} {
		got := Superseded(img, "old", source, s.snapshot, theirCopy(img.Topic("in"), state, 6))
		assert.Equal(t, fmt.Sprintf("missing topics with a copy in state %q", state), len(got), want)
	}
	if CopiedBack(img, img.Topic("in"), theirCopy(img.Topic("in"), linkstatus.Promoted, 4)()) != nil {
		t.Error("an earlier copy in the source hides the writes after this one")
	}
}

func TestHealthNamesWhatIsNotCopied(t *testing.T) {
	t.Parallel()
	s := newSite()
	found := &Findings{WaitingSince: 1, LastContact: 60_001, Skipped: []linkstatus.Skipped{{Name: "local", Missing: true}}}
	status := Status(s.image(t), &s.link, found, s.progress, 1000)
	assert.Equal(t, "missing", status.Health().Missing.Topic, "local")
	assert.Equal(t, "groups behind", status.Health().GroupsBehind, true)
	assert.Equal(t, "unknown after a restart", len(skippedNow(s.image(t), &s.link, &Findings{})), 1)

	s.link.Topics = linkstatus.JoinPatterns(s.link.Topics, []string{"loc.*"})
	assert.Equal(t, "missing once it is excluded", len(skippedNow(s.image(t), &s.link, found)), 0)
}
