// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/config"
	"gregor/internal/config/servicetopic"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/protocol/internaltopic"
)

// SchemasTopic is the topic of the schema registry.
const SchemasTopic = servicetopic.DefaultSchemas

// Selector tells which topics and groups a link copies.
type Selector struct {
	link           *meta.Link
	topics, groups patternSet
	services       servicetopic.List
	// exists tells which topics there are beside the one in question.
	exists func(topic string) bool
}

// NewSelector fails for a pattern that is no regular expression.
func NewSelector(link *meta.Link, services servicetopic.List) (*Selector, error) {
	topics, err := newPatternSet(link.Topics)
	if err != nil {
		return nil, err
	}
	groups, err := newPatternSet(link.Groups)
	return &Selector{link: link, topics: topics, groups: groups, services: services, exists: func(string) bool { return false }}, err
}

// In returns the selector for the topics of a source. Some names are those of workers only beside their other topics.
func (s *Selector) In(source *Cluster) *Selector {
	return s.among(func(topic string) bool { return source.Topics[topic] != nil })
}

func (s *Selector) among(exists func(topic string) bool) *Selector {
	narrowed := *s
	narrowed.exists = exists
	return &narrowed
}

// patternSet is the patterns of a link for one kind of names.
type patternSet struct {
	texts              []string // of included
	included, excluded []*regexp.Regexp
}

func newPatternSet(patterns []string) (set patternSet, err error) {
	included, excluded := linkstatus.SplitPatterns(patterns)
	set.texts = included
	set.included, err = compile(included)
	if err != nil {
		return set, err
	}
	set.excluded, err = compile(excluded)
	return set, err
}

func compile(patterns []string) (all []*regexp.Regexp, err error) {
	for _, p := range patterns {
		re, err := regexp.Compile(p)
		if err == nil {
			re, err = regexp.Compile("^(?s:" + p + ")$")
		}
		if err != nil {
			return nil, fmt.Errorf("%q is no regular expression (.* matches everything): %w", p, err)
		}
		all = append(all, re)
	}
	return all, nil
}

func matches(all []*regexp.Regexp, name string) bool {
	return slices.ContainsFunc(all, func(re *regexp.Regexp) bool { return re.MatchString(name) })
}

// Group tells whether a group is copied.
func (s *Selector) Group(id string) bool {
	return matches(s.groups.included, id) && !matches(s.groups.excluded, id)
}

// Topic tells whether a topic is copied. If it matches and is not, reason says why.
func (s *Selector) Topic(name string) (copied bool, reason string) {
	kind := s.services.Kind(name, s.exists)
	switch {
	case internaltopic.Is(name), matches(s.topics.excluded, name):
		return false, ""
	case kind == servicetopic.Schemas && s.link.Schemas, slices.Contains(s.topics.texts, name):
		return true, ""
	case !matches(s.topics.included, name):
		return false, ""
	case name == SchemasTopic:
		return false, "It is the schema registry's topic, which only a link with --schemas copies."
	case kind == servicetopic.Workers, servicetopic.LooksLikeWorkers(name): // The source may not have created the others yet.
		return false, "It looks like a topic of Connect's workers, which would start the same connectors here. It is copied only if --topics names it exactly."
	case s.isProvidersOwn(name):
		return false, ofProvider
	case kind == servicetopic.Audit:
		return false, "It is the audit log. It is copied only if --topics names it exactly."
	}
	return true, ""
}

// Topics sorts the topics of the source by what a link does with them. Each list is in the order of names.
type Topics struct {
	New      []string // to be created here
	Existing []string // which exist here, and are no mirrors of the link
	Skipped  []linkstatus.Skipped
}

// SortTopics leaves out the topics that the link has mirrored already.
func SortTopics(img *meta.Image, s *Selector, source *Cluster) (t Topics) {
	s = s.In(source)
	deleted := map[meta.UUID]bool{}
	for _, id := range s.link.Deleted {
		deleted[id] = true
	}
	for _, name := range slices.Sorted(maps.Keys(source.Topics)) {
		copied, reason := s.Topic(name)
		switch x := img.ImportOf(name); {
		case x != nil && x.Link == s.link.Name:
		case reason != "":
			t.Skipped = append(t.Skipped, linkstatus.Skipped{Name: name, Reason: reason})
		case !copied:
		case source.Topics[name].Err != nil:
			t.Skipped = append(t.Skipped, linkstatus.Skipped{Name: name, Reason: source.Topics[name].Err.Error()})
		case deleted[source.Topics[name].ID]:
			t.Skipped = append(t.Skipped, linkstatus.Skipped{Name: name, Reason: wasDeleted})
		case img.Topic(name) != nil:
			t.Existing = append(t.Existing, name)
		case deleted[meta.UUID{}] && IsNameID(source.Topics[name].ID):
			t.Skipped = append(t.Skipped, linkstatus.Skipped{Name: name, Reason: mayBeDeleted})
		default:
			t.New = append(t.New, name)
		}
	}
	return t
}

const wasDeleted = "It was deleted here after its promotion or failover. Only a new link copies the source's again."

const mayBeDeleted = "A mirror was deleted here after its promotion or failover. " +
	"It had no id, so it is unknown whether it was this one. A new link copies it."

// NameExists is the reason for which a topic of Topics.Existing is skipped.
const NameExists = "A topic of this name exists here, and is left alone. If you delete it, the link copies the source's."

// goneRounds is the number of rounds in a row in which a topic must be gone. One broker's metadata may be out of date.
const goneRounds = 3

// Absences counts the rounds in a row in which the topics of mirrors were missing in the source, or had another id.
type Absences map[meta.UUID]int

// Follow compares the mirrors with their topics in the source, and adds stops and partitions to a round. It returns
// the mirrors that are being copied and whose topics exist.
func (a Absences) Follow(img *meta.Image, link string, source *Cluster, round *metaplan.LinkRound) (present []string) {
	before := maps.Clone(a)
	clear(a)
	for _, x := range img.Mirrors(link) {
		own := img.TopicByID(x.Topic)
		t := source.Topics[own.Name]
		switch {
		case !x.Copies() || x.Stopped != "" || x.Paused || (t != nil && t.Err != nil):
		case t == nil || t.ID != SourceTopicID(img, x):
			a[x.Topic] = before[x.Topic] + 1
			if a[x.Topic] >= goneRounds {
				round.Stops = append(round.Stops, metaplan.MirrorStop{Topic: x.Topic, Reason: Gone(t) + stopAdvice})
			}
		default:
			present = append(present, own.Name)
			if len(t.Leaders) > own.Len() {
				round.Grow = append(round.Grow, metaplan.MirrorSize{Topic: x.Topic, Partitions: int32(len(t.Leaders))})
			}
		}
	}
	return present
}

// Gone says what has become of a mirror's topic, given what the source has under its name now.
func Gone(now *SourceTopic) string {
	if now == nil {
		return "The topic was deleted in the source."
	}
	return "The topic was deleted in the source and created again, with the id " + meta.FormatUUID(now.ID) + "."
}

// effectiveKeys are copied even if they are defaults of the source. A shorter default here would otherwise delete
// records at the promotion.
var effectiveKeys = []string{
	"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms",
	"min.cleanable.dirty.ratio", "message.timestamp.type", "message.timestamp.before.max.ms", "message.timestamp.after.max.ms",
	"max.message.bytes",
}

// CopySettings returns the changes that give a topic or a group the settings of the source; a nil value removes a key.
// unknown are the source's own settings whose names or values this cluster does not accept.
func CopySettings(table *config.Table, source SourceSettings, own meta.Settings) (changes map[string]*string, unknown []string) {
	changes = map[string]*string{}
	for _, s := range own {
		if config.MirrorScopes.Includes(s.Key) {
			changes[s.Key] = nil
		}
	}
	for _, key := range slices.Sorted(maps.Keys(source.Values)) {
		value := source.Values[key]
		if !config.MirrorScopes.Includes(key) || (!value.Own && !slices.Contains(effectiveKeys, key)) {
			continue
		}
		if !accepts(table, key, value.Text) {
			unknown = append(unknown, key)
			continue
		}
		changes[key] = &value.Text
		if had, ok := own.Get(key); ok && had == value.Text {
			delete(changes, key)
		}
	}
	return changes, unknown
}

func accepts(table *config.Table, key, value string) bool {
	p := table.Lookup(key)
	if p == nil {
		return false
	}
	_, err := p.Parse(value)
	return err == nil
}

// IsGregor tells by the settings of one of its topics whether the source is Gregor.
func (s SourceSettings) IsGregor() bool {
	_, ok := s.Values["gregor.durable"]
	return ok
}

// TakesWrites tells whether the source could refuse records for a topic with these settings, and does not.
func (s SourceSettings) TakesWrites() bool {
	return s.IsGregor() && !strings.EqualFold(strings.TrimSpace(s.Values[config.TopicReadOnly].Text), "true")
}
