// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/config"
	"gregor/internal/config/servicetopic"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/protocol/internaltopic"
)

// Target is the cluster into which a point is restored.
type Target struct {
	Image *meta.Image
	Now   time.Time
	// Retention returns how long a topic with these settings keeps records here, in ms; negative: for ever.
	Retention func(topic string, settings map[string]string) int64
	// Defaults are the settings of a topic here that has none of its own.
	Defaults map[string]string
	// AuditTopic is the topic of this cluster's audit log, or "".
	AuditTopic string
	// Services has the topics that services here would take for theirs.
	Services servicetopic.List
}

// Restore returns what a restore of a point would do, and the topics that the controller has to create for it.
func Restore(p *Point, s backupapi.Selection, target Target) (*backupapi.Plan, []metaplan.RestoredTopic, error) {
	plan := &backupapi.Plan{Point: p.Describe(), Topics: []backupapi.PlannedTopic{}}
	chosen, err := choose(p, s, target, plan)
	if err != nil {
		return nil, nil, err
	}
	var topics []metaplan.RestoredTopic
	var taken []string
	restored := map[meta.UUID]bool{}
	for _, t := range chosen {
		topic := newTopic(t, s, target.Image)
		if err := settleKeyMode(t, topic.Settings); err != nil {
			return nil, nil, err
		}
		if internaltopic.Is(topic.Name) || topic.Name == target.AuditTopic {
			return nil, nil, fmt.Errorf("the cluster itself writes to %s. Choose another name with --as", topic.Name)
		}
		if target.Image.Topic(topic.Name) != nil {
			taken = append(taken, topic.Name)
		}
		topics = append(topics, topic)
		restored[t.ID] = true
	}
	if len(taken) > 0 {
		return nil, nil, namesTaken(taken, s.All)
	}

	plan.Notes = append(keepDefaults(p, topics, target), conditionalNotes(topics)...)
	plan.Notes = append(plan.Notes, settleFlushReplicas(topics, s, target)...) // It needs the min.insync.replicas of keepDefaults.
	for i, t := range chosen {
		planned := describeTopic(t, topics[i], target, p.Summary.Time)
		if !s.All && !s.Groups && config.GroupRetentionOf(topics[i].Settings).Waits() {
			planned.Expires = false // The named groups have no offsets in the restored topic, so all of its records stay.
		}
		if s.Replicas == 0 && planned.Replicas < t.Replicas {
			planned.ReducedFrom = t.Replicas
		}
		plan.Topics = append(plan.Topics, planned)
	}

	groups := groupsIn(p, restored)
	if s.All || s.Groups {
		plan.Groups = len(groups)
	} else if len(groups) > 0 {
		plan.Notes = append(plan.Notes, fmt.Sprintf("Without --groups, the offsets of these groups are left out: %s.", listed(groups)))
	}
	if s.All {
		countAccess(plan, p.Access, target.Image)
	} else if s.Groups {
		plan.Notes = append(plan.Notes, orderNotes(p, groups, target.Image)...)
	}
	return plan, topics, nil
}

// orderNotes names the groups that get their offsets back, but not their order by key.
func orderNotes(p *Point, groups []string, img *meta.Image) (notes []string) {
	for _, group := range p.orderedGroups() {
		here, _ := img.Settings(meta.GroupResource, group).Get(config.ShareOrder)
		if slices.Contains(groups, group) && !config.OrdersByKey(here) {
			notes = append(notes, fmt.Sprintf("Group %s had %s=key, which only --all restores. Set it before the workers start.",
				group, config.ShareOrder))
		}
	}
	return notes
}

// orderedGroups returns the groups that keep the order of each key.
func (p *Point) orderedGroups() (groups []string) {
	for _, r := range p.Access {
		if c, ok := r.(meta.ConfigRecord); ok && c.Key == config.ShareOrder && c.Value != nil && config.OrdersByKey(*c.Value) {
			groups = append(groups, c.Name)
		}
	}
	return groups
}

// ErrNoTopic is wrapped by the error for a topic that a point lacks.
var ErrNoTopic = errors.New("has no topic")

// excluded is why a point lacks a topic that its cluster had.
const excluded = "it was not backed up (gregor.backup=false)"

// choose returns the selected topics, and notes in plan those that it skips.
func choose(p *Point, s backupapi.Selection, target Target, plan *backupapi.Plan) (chosen []*Topic, err error) {
	if s.All == (s.Topic != "") || (s.All && s.As != "") {
		return nil, errors.New("a restore is of one topic or of all")
	}
	find := func(name string) int { return slices.IndexFunc(p.Topics, func(t Topic) bool { return t.Name == name }) }
	if slices.Contains(p.Excluded, s.Topic) {
		return nil, fmt.Errorf("point %d %w %q, because %s", p.Summary.Number, ErrNoTopic, s.Topic, excluded)
	}
	for _, name := range append(slices.Clip(s.Except), s.Topic) {
		if name != "" && find(name) < 0 && !slices.Contains(p.Excluded, name) {
			return nil, fmt.Errorf("point %d %w %.250q. If the topic was deleted before that point, choose an older one "+
				"with --point (see gregor backup list)", p.Summary.Number, ErrNoTopic, name)
		}
	}
	if !s.All {
		return []*Topic{&p.Topics[find(s.Topic)]}, nil
	}
	if len(p.Topics) == 0 && len(p.Access) == 0 {
		return nil, fmt.Errorf("point %d is empty. Choose another with --point (see gregor backup list)", p.Summary.Number)
	}

	startsConnectors := connectorTopics(p, target.Services)
	for i := range p.Topics {
		t := &p.Topics[i]
		var reason string
		switch {
		case slices.Contains(s.Except, t.Name):
			reason = "--except names it"
		case startsConnectors(t) && !s.Connect:
			reason = "it is a topic of Connect, which needs --connect"
		case t.Name == target.AuditTopic:
			reason = "this cluster writes its own audit log to it; restore it with --topic and --as"
		default:
			chosen = append(chosen, t)
			continue
		}
		plan.Skipped = append(plan.Skipped, backupapi.SkippedTopic{Name: t.Name, Reason: reason})
	}
	for _, name := range p.Excluded {
		plan.Skipped = append(plan.Skipped, backupapi.SkippedTopic{Name: name, Reason: excluded})
	}
	return chosen, nil
}

func newTopic(t *Topic, s backupapi.Selection, img *meta.Image) metaplan.RestoredTopic {
	brokers := 0
	for b := range img.Brokers() {
		if b.Active() {
			brokers++
		}
	}
	topic := metaplan.RestoredTopic{
		Name: cmp.Or(s.As, t.Name), Source: t.ID, Partitions: int32(len(t.Partitions)),
		Replicas: cmp.Or(s.Replicas, min(t.Replicas, brokers)), Settings: t.Settings.Map(),
	}
	maps.DeleteFunc(topic.Settings, func(name, _ string) bool { return !config.RecoveredScopes.Includes(name) })
	maps.Copy(topic.Settings, s.Configs)
	for _, p := range t.Partitions {
		topic.LeaderEpoch = max(topic.LeaderEpoch, p.LeaderEpoch)
	}
	return topic
}

func describeTopic(t *Topic, as metaplan.RestoredTopic, target Target, pointTime int64) backupapi.PlannedTopic {
	d := backupapi.PlannedTopic{Name: t.Name, As: as.Name, Partitions: len(t.Partitions), Replicas: as.Replicas}
	retention := target.Retention(as.Name, as.Settings)
	for _, p := range t.Partitions {
		d.Offsets += p.End - p.Start
		d.Bytes += p.Bytes

		oldest := p.Oldest
		if oldest < 0 && p.Bytes > 0 {
			oldest = pointTime // A point may have no time where the batch headers have none, but retention goes by the records.
		}
		if retention >= 0 && oldest >= 0 && p.End > p.Start && target.Now.UnixMilli()-oldest > retention {
			d.Expires = true
		}
	}
	return d
}

func namesTaken(names []string, all bool) error {
	if !all {
		return fmt.Errorf("topic %s exists. Restore it under another name with --as, or delete it first", names[0])
	}
	return fmt.Errorf("these topics exist: %s. Stop their clients and delete them, or leave them out with --except", listed(names))
}

func countAccess(plan *backupapi.Plan, access []meta.Record, img *meta.Image) {
	users := map[string]bool{}
	quotas := map[meta.QuotaEntity]bool{}
	for _, r := range access {
		switch r := r.(type) {
		case meta.ACLRecord:
			plan.ACLs++
		case meta.QuotaRecord:
			quotas[r.QuotaEntity] = true
		case meta.ScramRecord:
			if !img.HasUser(r.Name) {
				users[r.Name] = true
			} else if !slices.Contains(plan.KeptUsers, r.Name) {
				plan.KeptUsers = append(plan.KeptUsers, r.Name)
			}
		}
	}
	plan.Users, plan.Quotas = len(users), len(quotas)
}
