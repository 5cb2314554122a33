// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/client"
	"gregor/internal/client/observe"
	"gregor/internal/client/retention"
	"gregor/internal/client/usage"
	"gregor/internal/config"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/route"
)

// needOnTopicOrCluster is Need for creating and deleting topics, which the right on the cluster allows as well.
func needOnTopicOrCluster(c *route.Call, op acl.Operation, topic string) error {
	// Need comes first in either case, so that a refusal of the brokers names this right.
	err := c.Need(acl.Topic, op, topic)
	if c.Rights().May(acl.Cluster, op, acl.ClusterName) {
		return nil
	}
	return err
}

// newTopic has -1 for a number that is left to the brokers.
type newTopic struct {
	name                 string
	partitions, replicas int64
	settings             []setting
}

type setting struct{ name, value string }

func createTopic(c *route.Call, in struct{ Topic, Partitions, Replicas, Settings string }) (_ *route.Plan, err error) {
	t := newTopic{name: strings.TrimSpace(in.Topic)}
	if err := client.CheckTopicName(t.name); err != nil {
		return nil, route.Invalid("%v.", err)
	}
	if t.partitions, err = route.ParseNumber("Partitions", in.Partitions, 1, math.MaxInt32); err != nil {
		return nil, err
	}
	if t.replicas, err = route.ParseNumber("Replicas", in.Replicas, 1, math.MaxInt16); err != nil {
		return nil, err
	}
	if err := needOnTopicOrCluster(c, acl.Create, t.name); err != nil {
		return nil, err
	}
	if t.settings, err = parseSettings(in.Settings); err != nil {
		return nil, err
	}
	return &route.Plan{
		Summary: t.summary(),
		Command: t.command(),
		Done:    "Created " + t.name + ".",
		Apply:   func() error { return t.create(c) },
	}, nil
}

// parseSettings reads a name=value from each line that is not empty.
func parseSettings(text string) (settings []setting, err error) {
	for line := range strings.Lines(text) {
		name, value, hasValue := strings.Cut(line, "=")
		name = strings.TrimSpace(name)
		if !hasValue && name != "" {
			return nil, route.Invalid("The setting %.50q is not name=value.", name)
		}
		if !hasValue {
			continue
		}

		if value, err = route.ParseSetting(config.Topics, name, strings.TrimSpace(value)); err != nil {
			return nil, err
		}
		settings = append(settings, setting{name, value})
	}
	return settings, nil
}

func (t newTopic) summary() string {
	partitions := "the default number of partitions"
	if t.partitions > 0 {
		partitions = diagnose.Count(t.partitions, "partition")
	}
	replicas := "the default replication factor"
	if t.replicas > 0 {
		replicas = diagnose.Count(t.replicas, "replica") + " of each"
	}
	return fmt.Sprintf("Creates %.300s with %s and %s.", t.name, partitions, replicas)
}

func (t newTopic) command() string {
	pattern, args := "topic create {}", []any{t.name}
	if t.partitions > 0 {
		pattern += " -p {}"
		args = append(args, t.partitions)
	}
	if t.replicas > 0 {
		pattern += " -r {}"
		args = append(args, t.replicas)
	}
	for _, s := range t.settings {
		pattern += " -c {}"
		args = append(args, s.name+"="+s.value)
	}
	return diagnose.Command(pattern, args...)
}

func (t newTopic) create(c *route.Call) error {
	settings := map[string]*string{}
	for _, s := range t.settings {
		settings[s.name] = &s.value
	}
	created, err := c.Admin().CreateTopic(c.Ctx, int32(t.partitions), int16(t.replicas), settings, t.name)
	return route.WithMessage(err, created.ErrMessage)
}

func growTopic(c *route.Call, in struct{ Topic, Partitions string }) (*route.Plan, error) {
	s, t, err := c.Topic(in.Topic)
	if err != nil {
		return nil, err
	}
	if err := c.Need(acl.Topic, acl.Alter, t.Name); err != nil {
		return nil, err
	}
	count, err := route.ParseNumber("Partitions", in.Partitions, 1, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	if count <= int64(len(t.Partitions)) {
		return nil, route.Invalid("%s has %s. Enter a larger number.", t.Name, diagnose.Count(len(t.Partitions), "partition"))
	}
	harm, confirm := usage.HarmOfGrowing(t.Name), ""
	owner := ownerOf(c, s, t)
	if harm != "" || owner.Runs() {
		confirm = t.Name
	}
	skip := usage.SkipWarning(c.Ctx, c.Client(), t.Name)
	return &route.Plan{
		Summary: fmt.Sprintf("%s grows from %d to %s partitions.", t.Name, len(t.Partitions), diagnose.Number(count)),
		Warning: sentences(harm, owner.HarmOfGrowing(t.Name), usage.KeysMove, skip),
		Command: commandFor(diagnose.Command("topic grow {} -p {}", t.Name, count), harm, owner),
		Confirm: confirm,
		Done:    "Added the partitions.",
		Apply: func() error {
			results, err := c.Admin().UpdatePartitions(c.Ctx, int(count), t.Name)
			if err != nil {
				return err
			}
			return route.WithMessage(results[t.Name].Err, results[t.Name].ErrMessage)
		},
	}, nil
}

// truncateTopic deletes the records before a position of one partition. Without a position it deletes all, and
// without a partition those of the whole topic.
func truncateTopic(c *route.Call, in struct{ Topic, Partition, Before string }) (*route.Plan, error) {
	s, t, err := c.Topic(in.Topic)
	if err != nil {
		return nil, err
	}
	if err := c.Need(acl.Topic, acl.Delete, t.Name); err != nil {
		return nil, err
	}
	only, err := route.ParseNumber("The partition", in.Partition, 0, int64(len(t.Partitions)-1))
	if err != nil {
		return nil, err
	}
	settings, unreadable := retention.ReadTopic(c.Ctx, c.Client().Request, t.Name)
	if unreadable == nil && settings.RefusesTrim() {
		if harm := usage.HarmOfLosingRecords(t.Name); harm != "" {
			return nil, route.Invalid("The records of this topic cannot be deleted. %s", harm)
		}
		allow, _ := settings.TrimSteps()
		return nil, route.Invalid("%s", sentences(ownerOf(c, s, t).HarmOfLoss(t.Name),
			"Records can be deleted only if cleanup.policy contains delete.",
			fmt.Sprintf("Set %s, delete the records, and then restore these settings.", allow)))
	}
	before, err := findCuts(c, t, only, in.Before)
	if err != nil {
		return nil, err
	}
	p, offsets, err := truncation(t, only, before)
	if err != nil {
		return nil, err
	}
	deleted := map[int32]retention.Extent{}
	for partition, o := range offsets[t.Name] {
		cut := retention.Extent{Start: t.Partitions[partition].Start, End: o.At}
		if cut.End < 0 {
			cut.End = t.Partitions[partition].End
		}
		deleted[partition] = cut
	}
	named := usage.ReadNamedGroups(c.Ctx, c.Client(), t.Name, settings.Groups())
	p.Warning = sentences(LossWarning(c, s, t), settings.HarmOfTrimming(), usage.HarmOfTrimming(named, deleted))
	p.Apply = func() error { return deleteRecords(c, offsets) }
	return p, nil
}

// findCuts returns the offset of a position in each partition, or in the only one. It is -1 for all records.
func findCuts(c *route.Call, t *observe.Topic, only int64, text string) ([]int64, error) {
	if strings.TrimSpace(text) == "" {
		return slices.Repeat([]int64{-1}, len(t.Partitions)), nil
	}
	at, err := route.ParsePosition(text)
	if err != nil {
		return nil, err
	}
	if offset, isOffset := at.AsOffset(); isOffset && !at.MayBeTime {
		return slices.Repeat([]int64{offset}, len(t.Partitions)), nil
	}

	listed, err := at.List(c.Ctx, c.Admin(), t.Name)
	if err != nil {
		return nil, err
	}
	cuts := make([]int64, len(t.Partitions))
	for i := range cuts {
		o, found := listed.Lookup(t.Name, int32(i))
		isChosen := only < 0 || only == int64(i)
		if isChosen && (!found || o.Err != nil || o.Offset < 0) {
			return nil, route.Fail(http.StatusBadGateway, "The offset of %s in partition %d is unknown.", at.Text, i)
		}
		cuts[i] = o.Offset

		// The plan counts by the snapshot, and must not delete newer records than it shows.
		if p := t.Partitions[i]; p.Current() {
			cuts[i] = min(o.Offset, p.End)
		}
	}
	return cuts, nil
}

// truncation takes -1 for all partitions and for all records. As an offset, the brokers read it as the high watermark.
func truncation(t *observe.Topic, only int64, cuts []int64) (*route.Plan, kadm.Offsets, error) {
	p := &route.Plan{Columns: []string{"Partition", "First offset", "New first offset"}, Confirm: t.Name, Done: "Deleted the records."}
	offsets := kadm.Offsets{}
	var lost retention.Deletion
	extents := Extents(t)
	for i, partition := range t.Partitions {
		if only >= 0 && only != int64(i) {
			continue
		}
		first, before := partition.End, cuts[i]
		if before >= 0 {
			first = max(before, partition.Start)
		}
		switch {
		case !partition.Current() && before < 0:
			p.AddRow(i, "unknown", "the end")
		case !partition.Current():
			p.AddRow(i, "unknown", diagnose.Number(first))
		case first > partition.End:
			return nil, nil, route.Invalid("Partition %d ends at offset %s.", i, diagnose.Number(partition.End))
		default:
			p.AddRow(i, diagnose.Number(partition.Start), diagnose.Number(first))
		}
		const noEpoch = -1
		offsets.AddOffset(t.Name, int32(i), before, noEpoch)
		lost.Add(extents[i], first)
	}
	p.Summary = fmt.Sprintf("Deletes %s of %s.", lost, t.Name)
	return p, offsets, nil
}

func deleteRecords(c *route.Call, before kadm.Offsets) error {
	results, err := c.Admin().DeleteRecords(c.Ctx, before)
	if err != nil {
		return err
	}
	err = results.Error()
	if errors.Is(err, kerr.PolicyViolation) {
		return route.Invalid("Records can be deleted only if cleanup.policy contains delete, and gregor.protected is not set.")
	}
	return err
}

func deleteTopic(c *route.Call, in topicName) (*route.Plan, error) {
	s, t, err := c.Topic(in.Topic)
	if err != nil {
		return nil, err
	}
	if err := needOnTopicOrCluster(c, acl.Delete, t.Name); err != nil {
		return nil, err
	}
	owner := ownerOf(c, s, t)
	return &route.Plan{
		Summary: fmt.Sprintf("Deletes %s with %s.", t.Name, retention.DeletionOfAll(Extents(t))),
		Warning: lossWarning(c, s, t, owner),
		Command: commandFor(diagnose.Command("topic delete", t.Name), usage.HarmOfDeleting(t.Name), owner),
		Confirm: t.Name,
		Done:    "Deleted " + t.Name + ".",
		Apply: func() error {
			deleted, err := c.Admin().DeleteTopic(c.Ctx, t.Name)
			return route.WithMessage(err, deleted.ErrMessage)
		},
	}, nil
}
