// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/diagnose/linkstatus"
)

// Survey is what a source has told for the preview of a link.
type Survey struct {
	Cluster    *Cluster
	Topics     Topics
	Settings   map[string]SourceSettings    // of Topics.New
	Partitions map[string][]PartitionSurvey // of Topics.New

	Groups        []SourceGroup
	GroupSettings map[string]SourceSettings
	GroupsErr     error
	UnreadAccess  []string

	// Configured has the selected groups with settings in the source, and their settings in this cluster.
	Configured    map[string]meta.Settings
	ConfiguredErr error

	// Brokers counts the registered brokers of this cluster.
	Brokers int
}

// PartitionSurvey is what the leader of a partition has told.
type PartitionSurvey struct {
	Start, End, Size Offset
	ReadErr          error
}

// Preview says what a link would do. topicDefault returns this cluster's default of a setting.
func (s *Survey) Preview(selector *Selector, topicDefault func(key string) (string, bool)) *linkstatus.Preview {
	p := &previewer{Survey: s, selector: selector.In(s.Cluster), topicDefault: topicDefault, differences: map[setting][]string{}}
	p.out = linkstatus.Preview{
		SourceCluster: s.Cluster.ID, Topics: []linkstatus.PreviewTopic{}, Groups: []string{},
		LeftOut: []linkstatus.Finding{}, Problems: []linkstatus.Finding{}, Settings: []linkstatus.Difference{},
	}
	for _, name := range s.Topics.New {
		p.addTopic(name)
	}
	p.addOtherTopics()
	p.addUnusedPatterns()
	p.addDifferences()
	p.addGroups()
	p.addUnstartedGroups()

	p.note("Topics and groups that the link's user may not describe are invisible, here and to the link. Compare the lists with yours.")
	if len(p.sizeLimited) > 0 {
		p.note("Uncompressed records from before Kafka 0.11 grow when they are converted. If these topics have any, raise their " +
			"retention.bytes in the source, or they keep fewer records after their promotion: " + strings.Join(p.sizeLimited, ", ") + ".")
	}
	if s.Cluster.LacksIDs {
		p.note("The source has no topic ids, so the link compares records to notice a topic that is created again.")
		p.note("Offsets that consumers keep in ZooKeeper are not copied.")
	}
	for _, unread := range s.UnreadAccess {
		p.note("copy-access cannot read the source's " + unread)
	}
	return &p.out
}

type setting struct{ key, value string }

type previewer struct {
	*Survey
	selector     *Selector
	topicDefault func(key string) (string, bool)
	differences  map[setting][]string // the topics that have a value in the source, and would not have it here
	sizeLimited  []string             // the topics with retention.bytes whose source can write old formats
	out          linkstatus.Preview
}

func (p *previewer) problem(subject, reason string) {
	p.out.Problems = append(p.out.Problems, linkstatus.Finding{Subject: subject, Reason: reason})
}

func (p *previewer) leaveOut(subject, reason string) {
	p.out.LeftOut = append(p.out.LeftOut, linkstatus.Finding{Subject: subject, Reason: reason})
}

func (p *previewer) note(text string) {
	if !slices.Contains(p.out.Notes, text) {
		p.out.Notes = append(p.out.Notes, text)
	}
}

func (p *previewer) addTopic(name string) {
	settings, partitions := p.Settings[name], p.Partitions[name]
	if settings.Err != nil {
		p.problem("topic "+name, settings.Err.Error())
	}
	for i, partition := range partitions {
		for _, err := range []error{partition.Start.Err, partition.End.Err, partition.ReadErr} {
			if err != nil {
				p.problem("topic "+name, fmt.Sprintf("Partition %d cannot be read: %v", i, err))
				return
			}
		}
	}
	if settings.Err != nil {
		return
	}

	t := linkstatus.PreviewTopic{Name: name, Partitions: len(partitions), Bytes: p.size(settings, partitions)}
	for _, partition := range partitions {
		t.Offsets += partition.End.Offset - partition.Start.Offset
	}
	p.out.Topics = append(p.out.Topics, t)

	_, oldFormats := settings.Values["message.format.version"]
	if limit, ok := settings.Values["retention.bytes"]; ok && oldFormats && !strings.HasPrefix(limit.Text, "-") {
		p.sizeLimited = append(p.sizeLimited, name)
	}

	copied, _ := CopySettings(config.Topics, settings, nil)
	for key, value := range p.flushSettings(name) {
		copied[key] = &value
	}
	for key, value := range settings.Values {
		if copied[key] == nil && p.differs(key, value) {
			s := setting{key, value.Text}
			p.differences[s] = append(p.differences[s], name)
		}
	}
}

func (p *previewer) size(settings SourceSettings, partitions []PartitionSurvey) (bytes int64) {
	if settings.Values[config.RemoteStorageEnable].Text == "true" || settings.Values["confluent.tier.enable"].Text == "true" {
		p.note("The sizes of tiered topics are unknown. All their records are copied, to disks unless you tier the mirrors.")
		return -1
	}
	for _, partition := range partitions {
		if partition.Size.Err != nil {
			p.note(fmt.Sprintf("Sizes are unknown: %v.", partition.Size.Err))
			return -1
		}
		bytes += partition.Size.Offset
	}
	return bytes
}

// differs tells whether a setting that is not copied has another value here. The defaults of settings that only the
// source has are of no interest.
func (p *previewer) differs(key string, value SourceValue) bool {
	property := config.Topics.Lookup(key)
	if property == nil {
		return value.Own
	}
	here, _ := p.topicDefault(key)
	return property.Canonical(here) != property.Canonical(value.Text)
}

func (p *previewer) addDifferences() {
	byKey := func(a, b setting) int { return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.value, b.value)) }
	for _, s := range slices.SortedFunc(maps.Keys(p.differences), byKey) {
		d := linkstatus.Difference{Key: s.key, Source: s.value, Topics: p.differences[s]}
		if config.Topics.Lookup(s.key) != nil {
			here, _ := p.topicDefault(s.key)
			d.Here = &here
		}
		p.out.Settings = append(p.out.Settings, d)
	}
}

func (p *previewer) addOtherTopics() {
	for _, name := range p.Topics.Existing {
		p.problem("topic "+name, NameExists)
	}
	for _, name := range slices.Sorted(maps.Keys(p.Cluster.Topics)) {
		copied, reason := p.selector.Topic(name)
		if err := p.Cluster.Topics[name].Err; copied && err != nil {
			p.problem("topic "+name, err.Error())
		} else if !copied {
			p.leaveOut("topic "+name, cmp.Or(reason, "The patterns leave it out."))
		}
	}
}

// addUnusedPatterns finds typing errors, and the only sign that there is of a missing right Describe.
func (p *previewer) addUnusedPatterns() {
	names := slices.Collect(maps.Keys(p.Cluster.Topics))
	for i, pattern := range p.selector.topics.texts {
		if !slices.ContainsFunc(names, p.selector.topics.included[i].MatchString) {
			p.problem("pattern "+pattern, "It matches no topic that the link's user may describe in the source.")
		}
	}
}

func (p *previewer) addGroups() {
	if p.GroupsErr != nil {
		p.problem("groups", p.GroupsErr.Error())
		return
	}
	copied := map[string]bool{}
	for _, t := range p.out.Topics {
		copied[t.Name] = true
	}

	for _, g := range p.Groups {
		subject := "group " + g.ID
		other := slices.IndexFunc(g.Offsets, func(o GroupOffset) bool { return !copied[o.Topic] })
		switch {
		case !p.selector.Group(g.ID):
			p.leaveOut(subject, "The patterns leave it out.")
		case g.Err != nil:
			p.problem(subject, g.Err.Error())
		case !g.Unstable && !slices.ContainsFunc(g.Offsets, func(o GroupOffset) bool { return copied[o.Topic] }):
			p.leaveOut(subject, "It has no offsets in the topics that are copied.")
		default:
			p.out.Groups = append(p.out.Groups, g.ID)
			if other >= 0 {
				p.leaveOut("offsets of "+subject, "It also reads "+g.Offsets[other].Topic+", which this link does not copy.")
			}
			p.addGroupSettings(g.ID)
		}
	}
}

func (p *previewer) addGroupSettings(id string) {
	subject, settings := "settings of group "+id, p.GroupSettings[id]
	if settings.Err != nil {
		p.problem(subject, settings.Err.Error())
	}
	_, leftOut := CopyGroupSettings(settings, nil)
	for _, reason := range leftOut {
		p.leaveOut(subject, reason)
	}
}

// addUnstartedGroups reports no problems, because the link works without these settings.
func (p *previewer) addUnstartedGroups() {
	if p.ConfiguredErr != nil {
		p.leaveOut(UnstartedSettings, UnlistedReason(p.ConfiguredErr))
	}
	copied := map[string]bool{}
	for _, id := range p.out.Groups {
		copied[id] = true
	}

	for _, id := range slices.Sorted(maps.Keys(p.Configured)) {
		subject, settings := "settings of group "+id, p.GroupSettings[id]
		switch {
		case copied[id]:
		case settings.Err != nil:
			p.leaveOut(subject, settings.Err.Error())
		default:
			_, leftOut := CopiedSettings{}.Copy(id, settings, p.Configured[id])
			for _, reason := range leftOut {
				p.leaveOut(subject, reason)
			}
		}
	}
}
