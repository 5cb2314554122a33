// SPDX-License-Identifier: Apache-2.0

package consumer

import (
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/rebalance"
	"gregor/internal/protocol/apierror"
)

// Members may subscribe to all topics whose names match a regular expression. The expressions are
// matched away from the shard's loop, because there may be very many topics: a heartbeat has the
// effect ResolvePatterns, whose result comes back with PatternsResolved. It is stored, so that all
// members have the same topics, and they stay the same after a change of the coordinator.

const (
	// maxPattern is the longest regular expression, in bytes. Differs from Kafka, which has no
	// limit.
	maxPattern = 4096
	// patternPause is the shortest time between two resolutions of a group.
	patternPause = 10 * time.Second
	// resolutionTimeout is when a resolution without a result counts as failed.
	resolutionTimeout = time.Minute
)

// ResolvePatterns is an effect: call Resolve, and pass the result to the group with the id.
type ResolvePatterns struct {
	Group    string
	patterns []string
	image    *meta.Image
	at       time.Time
	allowed  func(topic string) bool
}

// Resolve matches the patterns with the names of all topics that the client may know of.
func (r *ResolvePatterns) Resolve() map[string]*Pattern {
	out := make(map[string]*Pattern, len(r.patterns))
	for _, text := range r.patterns {
		p := &Pattern{Version: r.image.Version(), At: r.at.UnixMilli()}
		if re, err := compile(text); err == nil { // it was checked before
			for t := range r.image.Topics() {
				if re.MatchString(t.Name) && (r.allowed == nil || r.allowed(t.Name)) {
					p.Topics = append(p.Topics, t.Name)
				}
			}
		}
		out[text] = p
	}
	return out
}

// compile compiles a pattern that must match a whole name. Its syntax is that of RE2, as in Kafka.
func compile(pattern string) (*regexp.Regexp, error) {
	if _, err := regexp.Compile(pattern); err != nil {
		return nil, err
	}
	return regexp.Compile(`\A(?:` + pattern + `)\z`)
}

func checkPattern(pattern string) error {
	if len(pattern) > maxPattern {
		return apierror.New(kerr.InvalidRegularExpression, "SubscribedTopicRegex is longer than %d bytes.", maxPattern)
	}
	if _, err := compile(pattern); err != nil {
		return apierror.New(kerr.InvalidRegularExpression, "SubscribedTopicRegex `%s` is not a valid regular expression: %v.", pattern, err)
	}
	return nil
}

// changePattern handles the pattern of a member. changed tells whether it is another one, resolved
// whether the topics of the group change because of that: a pattern that is not resolved yet has
// none.
func (s *step) changePattern(before, m *Member, who Caller) (changed, resolved bool, err error) {
	g := s.g
	was, is := before.pattern(), m.pattern()
	fresh := false
	changed = was != is
	if changed {
		if was != "" && s.users(was) == 0 {
			s.write(encode(record.TypeExpression, g.id, was, nil))
		}
		switch {
		case is == "":
			resolved = true
		case s.users(is) > 1:
			resolved = g.patterns[is] != nil
		default:
			if err := checkPattern(is); err != nil {
				return false, false, err
			}
			fresh = true
		}
	}
	s.refreshPatterns(who, fresh)
	return changed, resolved, nil
}

// refreshPatterns has the patterns of the group resolved if there is a reason: one is not, topics
// were created since, or the last resolution is long ago.
func (s *step) refreshPatterns(who Caller, fresh bool) {
	g, l := s.g, s.g.live
	if g.byPattern == 0 && s.next.pattern() == "" {
		return
	}
	if !l.resolving.IsZero() && s.now.Sub(l.resolving) < resolutionTimeout {
		return
	}
	last, version := int64(-1), int64(0)
	for _, p := range g.patterns {
		if last < 0 || p.At < last {
			last, version = p.At, p.Version
		}
	}
	since := time.Duration(s.now.UnixMilli()-last) * time.Millisecond
	if last >= 0 && since >= 0 && since <= patternPause {
		return
	}
	var all []string
	unresolved := false
	for m := range s.each {
		if p := m.pattern(); p != "" && !slices.Contains(all, p) {
			all = append(all, p)
			unresolved = unresolved || g.patterns[p] == nil
		}
	}
	if len(all) == 0 || (!fresh && !unresolved && version >= g.cluster.NewTopics && since >= 0 && since <= g.cfg.PatternRefresh) {
		return
	}
	slices.Sort(all)
	l.resolving = s.now
	resolve := &ResolvePatterns{Group: g.id, patterns: all, image: g.cluster.Image, at: s.now, allowed: who.MayDescribe}
	s.r.Effects = append(s.r.Effects, coord.Effect(resolve))
}

// PatternsResolved stores the topics that match the patterns of the group.
func (g *Group) PatternsResolved(now time.Time, found map[string]*Pattern) coord.Result {
	g.live.resolving = time.Time{}
	s := g.step(now)
	patterns := map[string]*Pattern{}
	changed := false
	members := s.members()
	for _, m := range members {
		text := m.pattern()
		if _, seen := patterns[text]; seen || text == "" {
			continue
		}
		old, p := g.patterns[text], found[text]
		patterns[text] = old
		if p == nil {
			continue
		}
		patterns[text] = p
		s.write(g.patternRecord(text, p))
		changed = changed || (old == nil && len(p.Topics) > 0) || (old != nil && !slices.Equal(old.Topics, p.Topics))
	}
	s.raise(changed, members, patterns)
	if s.epoch > g.epoch {
		s.because(rebalance.Topics, nil, "the topics that match a subscription changed")
	}
	return s.r
}
