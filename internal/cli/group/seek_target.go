// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

// This file finds the new offsets of gregor group seek: at a position, relative to the old ones, or from a file or another group.

// seekPlan has the new offsets, and the notes to print with them.
type seekPlan struct {
	target offsets
	// share is set if the group is, or is to be created as, a share group.
	share bool
	notes []string
}

func (p *seekPlan) note(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

// selection is the choice of --topic and --partition. An empty list stands for all.
type selection struct {
	topics     []string
	partitions []int32
}

// choose returns the chosen ones of the offsets that owner has. It fails if a chosen topic or partition is not among them.
func (s selection) choose(all offsets, owner string) (offsets, error) {
	chosen := maps.Clone(all)
	maps.DeleteFunc(chosen, func(tp client.TopicPartition, _ int64) bool {
		return len(s.topics) > 0 && !slices.Contains(s.topics, tp.Topic)
	})
	topics := topicsOf(chosen)
	for _, topic := range s.topics {
		if !slices.Contains(topics, topic) {
			return nil, fmt.Errorf("%s has no offsets for %s", owner, topic)
		}
	}
	if err := s.checkUnambiguous(topics, owner); err != nil {
		return nil, err
	}
	if missing, found := s.firstMissing(chosen); found {
		return nil, fmt.Errorf("%s has no offset for partition %d of %s", owner, missing.Partition, missing.Topic)
	}
	return s.ofPartitions(chosen), nil
}

// checkUnambiguous keeps a partition's number from applying to topics that the user did not think of.
func (s selection) checkUnambiguous(topics []string, owner string) error {
	if len(s.partitions) > 0 && len(s.topics) == 0 && len(topics) > 1 {
		return fmt.Errorf("%s has offsets for %d topics, so --partition needs --topic", owner, len(topics))
	}
	return nil
}

// firstMissing returns a chosen partition that one of the topics lacks among the offsets.
func (s selection) firstMissing(all offsets) (_ client.TopicPartition, found bool) {
	for _, topic := range topicsOf(all) {
		for _, partition := range s.partitions {
			tp := client.TopicPartition{Topic: topic, Partition: partition}
			if _, has := all[tp]; !has {
				return tp, true
			}
		}
	}
	return client.TopicPartition{}, false
}

// ofPartitions removes the offsets of the partitions that are not chosen.
func (s selection) ofPartitions(all offsets) offsets {
	maps.DeleteFunc(all, func(tp client.TopicPartition, _ int64) bool {
		return len(s.partitions) > 0 && !slices.Contains(s.partitions, tp.Partition)
	})
	return all
}

func topicsOf(o offsets) []string { return client.TopicsOf(client.SortedPartitions(o)) }

func (s *seek) plan(ctx context.Context, cl *kgo.Client, g *admin.Group) (*seekPlan, error) {
	p := &seekPlan{share: s.share || g.Type == admin.ShareGroup}
	a := kadm.NewClient(cl)
	switch {
	case s.fromFile != nil:
		s.planType(p, g, s.fromFile.groupType)
		return p, s.planCopy(ctx, a, p, s.fromFile.offsets, "the file")
	case s.fromGroup != "":
		source, err := admin.GroupWithLag(ctx, cl, s.fromGroup)
		if err != nil {
			return nil, fmt.Errorf("read the offsets of %s: %w", s.fromGroup, err)
		}
		if source.Type == "" {
			return nil, fmt.Errorf("there is no group %s (see gregor group list)", s.fromGroup)
		}
		if len(source.Members) > 0 {
			p.note("%s has members, so its offsets may advance after they are copied", s.fromGroup)
		}
		s.planType(p, g, source.Type)
		return p, s.planCopy(ctx, a, p, source.Committed(), s.fromGroup)
	case s.relative:
		return p, s.planShift(p, g)
	}
	s.planType(p, g, "")
	return p, s.planPosition(ctx, a, p, g)
}

// planType gives a new group the type of the group that the offsets come from, which is "" if it is unknown. The type matters
// because a share consumer cannot join any other kind of group.
func (s *seek) planType(p *seekPlan, g *admin.Group, sourceType string) {
	switch isNew := g.Type == ""; {
	case s.share, s.namesType && s.fromGroup == "": // The copy of a share group is always a share group.
	case isNew && sourceType == admin.ShareGroup:
		p.share = true
		p.note("%s is created as a share group, because the offsets are those of one", s.group)
	case isNew && sourceType == "":
		p.note("%s is created as a consumer group, which share consumers cannot join; a share group needs --share", s.group)
	case sourceType == admin.ShareGroup && !p.share:
		p.note("warning: the offsets are those of a share group, but %s is a %s group, which share consumers cannot join. "+
			"To change its type, delete it first with gregor group delete", s.group, g.Type)
	}
}

func (s *seek) planPosition(ctx context.Context, a *kadm.Client, p *seekPlan, g *admin.Group) error {
	topics := s.topics
	if len(topics) == 0 {
		topics = topicsOf(g.Committed())
	}
	if len(topics) == 0 {
		return fmt.Errorf("%s has no offsets: specify topics with --topic", s.group)
	}
	if err := s.checkUnambiguous(topics, s.group); err != nil {
		return err
	}

	all, err := admin.FindOffsets(ctx, a, s.to.Start, topics)
	if err != nil {
		return err
	}
	if missing, found := s.firstMissing(all); found {
		return fmt.Errorf("%s has no partition %d", missing.Topic, missing.Partition)
	}
	p.target = s.ofPartitions(all)

	if offset, isOffset := s.to.AsOffset(); isOffset {
		wanted := offsets{}
		for tp := range p.target {
			wanted[tp] = offset
		}
		p.noteLimited(wanted)
	}
	return nil
}

// planShift stops at the start and the end of each log.
func (s *seek) planShift(p *seekPlan, g *admin.Group) error {
	wanted, err := s.choose(g.Committed(), s.group)
	if err != nil {
		return err
	}
	if len(wanted) == 0 {
		return fmt.Errorf("%s has no offsets that --by could move; set them with --to and --topic", s.group)
	}

	p.target = offsets{}
	for _, at := range g.Partitions {
		if _, chosen := wanted[at.TopicPartition]; !chosen {
			continue
		}
		if at.Start < 0 || at.End < 0 {
			return fmt.Errorf("the offsets of %s are unknown, because its leader does not respond (see gregor cluster status)", at)
		}
		wanted[at.TopicPartition] += s.by
		p.target[at.TopicPartition] = min(max(wanted[at.TopicPartition], at.Start), at.End)
	}
	p.noteLimited(wanted)
	return nil
}

// planCopy sets the offsets that owner has.
func (s *seek) planCopy(ctx context.Context, a *kadm.Client, p *seekPlan, all offsets, owner string) error {
	wanted, err := s.choose(all, owner)
	if err != nil {
		return err
	}
	if len(wanted) == 0 {
		return fmt.Errorf("%s has no offsets", owner)
	}

	topics := topicsOf(wanted)
	details, err := a.ListTopicsWithInternal(ctx, topics...)
	if err != nil {
		return err
	}
	for _, topic := range topics {
		if err := details[topic].Err; err != nil {
			return command.TopicError(topic, err, "")
		}
	}
	starts, err := admin.FindOffsets(ctx, a, client.AtStart(), topics)
	if err != nil {
		return err
	}
	ends, err := admin.FindOffsets(ctx, a, client.AtEnd(false), topics)
	if err != nil {
		return err
	}
	return p.copyWithin(wanted, starts, ends, owner)
}

// copyWithin refuses an offset beyond the end of its log. Such offsets belong to another cluster or to an earlier topic of the
// name, and the end in their place would skip every record.
func (p *seekPlan) copyWithin(wanted, starts, ends offsets, owner string) error {
	p.target = offsets{}
	for _, tp := range client.SortedPartitions(wanted) {
		end, exists := ends[tp]
		if !exists {
			return fmt.Errorf("%s has an offset for %s, but there is no such partition", owner, tp)
		}
		if wanted[tp] > end {
			return fmt.Errorf("%s has the offset %d for %s, which ends at %d. Are these offsets from another cluster, "+
				"or from a deleted topic of the same name? Nothing was changed", owner, wanted[tp], tp, end)
		}
		p.target[tp] = max(wanted[tp], starts[tp])
	}
	p.noteLimited(wanted)

	var missing []client.TopicPartition
	for _, tp := range client.SortedPartitions(ends) {
		if _, has := wanted[tp]; !has {
			missing = append(missing, tp)
		}
	}
	if len(missing) > 0 {
		p.note("no offset is set in %s of these topics, such as %s", plural.Count(len(missing), "partition"), missing[0])
	}
	return nil
}

// noteLimited points out the partitions that get another offset than the wanted one.
func (p *seekPlan) noteLimited(wanted offsets) {
	asWanted := func(tp client.TopicPartition) bool { return p.target[tp] == wanted[tp] }
	differing := slices.DeleteFunc(client.SortedPartitions(p.target), asWanted)
	if len(differing) == 0 {
		return
	}

	first := differing[0]
	limit := "ends"
	if p.target[first] > wanted[first] {
		limit = "starts"
	}
	others := ""
	if len(differing) > 1 {
		others = fmt.Sprintf("; the offset is outside the log in %d more", len(differing)-1)
	}
	p.note("%s gets the offset %d instead of %d, because its log %s there%s", first, p.target[first], wanted[first], limit, others)
}
