// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/balance"
	"gregor/internal/client"
	"gregor/internal/client/reassign"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
)

// parseNumber reads a field of a form. An empty one is -1.
func parseNumber(field, text string, least, most int64) (int64, error) {
	text = strings.TrimSpace(text)
	if text == "" {
		return -1, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < least || n > most {
		return 0, invalid("%s must be a whole number from %s to %s.", field, diagnose.Number(least), diagnose.Number(most))
	}
	return n, nil
}

// parseIDs reads numbers with commas or spaces between them.
func parseIDs(field, text string) (ids []int32, err error) {
	for word := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		id, err := strconv.ParseUint(word, 10, 31)
		if err != nil {
			return nil, invalid("%s must be numbers with commas between them, not %.20q.", field, word)
		}
		ids = append(ids, int32(id))
	}
	return ids, nil
}

func createTopic(c *call, in struct{ Topic, Partitions, Replicas, Settings string }) (*plan, error) {
	name := strings.TrimSpace(in.Topic)
	if err := client.CheckTopicName(name); err != nil {
		return nil, invalid("%v.", err)
	}
	partitions, badPartitions := parseNumber("Partitions", in.Partitions, 1, math.MaxInt32)
	replicas, badReplicas := parseNumber("Replicas", in.Replicas, 1, math.MaxInt16)
	if err := cmp.Or(badPartitions, badReplicas, c.needOnTopicOrCluster(acl.Create, name)); err != nil {
		return nil, err
	}
	pattern, args, settings := "topic create {}", []any{name}, map[string]*string{}
	shape := []string{"the default number of partitions", "the default replication factor"}
	if partitions > 0 {
		pattern, args, shape[0] = pattern+" -p {}", append(args, partitions), diagnose.Count(partitions, "partition")
	}
	if replicas > 0 {
		pattern, args, shape[1] = pattern+" -r {}", append(args, replicas), diagnose.Count(replicas, "replica")+" of each"
	}
	for line := range strings.Lines(in.Settings) {
		key, value, ok := strings.Cut(line, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		if ok {
			settings[key], args = &value, append(args, key+"="+value)
		} else if key != "" {
			return nil, invalid("The setting %.50q is not name=value.", key)
		}
	}
	pattern += strings.Repeat(" -c {}", len(args)-strings.Count(pattern, "{}"))
	return &plan{
		Summary: fmt.Sprintf("Creates %.300s with %s.", name, strings.Join(shape, " and ")), Command: diagnose.Command(pattern, args...), Done: "Created " + name + ".",
		apply: func() error {
			created, err := c.admin().CreateTopic(c.ctx, int32(partitions), int16(replicas), settings, name)
			return withMessage(err, created.ErrMessage)
		},
	}, nil
}

func growTopic(c *call, in struct{ Topic, Partitions string }) (*plan, error) {
	_, t, err := c.topic(in.Topic)
	if err = cmp.Or(err, c.need(acl.Topic, acl.Alter, in.Topic)); err != nil {
		return nil, err
	}
	count, err := parseNumber("Partitions", in.Partitions, 1, math.MaxInt32)
	if err != nil || count <= int64(len(t.Partitions)) {
		return nil, cmp.Or(err, invalid("%s has %s. Enter a larger number.", t.Name, diagnose.Count(len(t.Partitions), "partition")))
	}
	return &plan{
		Summary: fmt.Sprintf("%s grows from %d to %s partitions.", t.Name, len(t.Partitions), diagnose.Number(count)),
		Warning: "New records with a key may go to another partition than earlier ones with that key. Partitions cannot be removed again.",
		Command: diagnose.Command("topic grow {} -p {}", t.Name, count), Done: "Added the partitions.",
		apply: func() error {
			results, err := c.admin().UpdatePartitions(c.ctx, int(count), t.Name)
			return cmp.Or(err, withMessage(results[t.Name].Err, results[t.Name].ErrMessage))
		},
	}, nil
}

// truncateTopic deletes the records before an offset of one partition. Without an offset it deletes all, and
// without a partition those of the whole topic.
func truncateTopic(c *call, in struct{ Topic, Partition, Before string }) (*plan, error) {
	s, t, err := c.topic(in.Topic)
	if err = cmp.Or(err, c.need(acl.Topic, acl.Delete, in.Topic)); err != nil {
		return nil, err
	}
	only, badPartition := parseNumber("The partition", in.Partition, 0, int64(len(t.Partitions)-1))
	before, badOffset := parseNumber("The offset", in.Before, 0, math.MaxInt64)
	if err := cmp.Or(badPartition, badOffset); err != nil {
		return nil, err
	}
	p := &plan{Columns: []string{"Partition", "First offset", "New first offset"}, Warning: c.lossWarning(s, t), Confirm: t.Name, Done: "Deleted the records."}
	offsets, lost := kadm.Offsets{}, loss{}
	for i, partition := range t.Partitions {
		if only >= 0 && only != int64(i) {
			continue
		}
		first := partition.End
		if before >= 0 {
			first = max(before, partition.Start)
		}
		switch {
		case !partition.Current() && before < 0:
			p.addRow(i, "unknown", "the end")
		case !partition.Current():
			p.addRow(i, "unknown", diagnose.Number(first))
		case first > partition.End:
			return nil, invalid("Partition %d ends at offset %s.", i, diagnose.Number(partition.End))
		default:
			p.addRow(i, diagnose.Number(partition.Start), diagnose.Number(first))
		}
		offsets.AddOffset(t.Name, int32(i), before, -1) // -1 is the high watermark
		lost.add(&partition, first)
	}
	p.Summary = fmt.Sprintf("Deletes %s of %s.", lost.describe("about"), t.Name)
	p.apply = func() error {
		results, err := c.admin().DeleteRecords(c.ctx, offsets)
		if err = cmp.Or(err, results.Error()); errors.Is(err, kerr.PolicyViolation) {
			return invalid("Records can be deleted only if cleanup.policy contains delete.")
		}
		return err
	}
	return p, nil
}

func deleteTopic(c *call, in topicName) (*plan, error) {
	s, t, err := c.topic(in.Topic)
	if err = cmp.Or(err, c.needOnTopicOrCluster(acl.Delete, in.Topic)); err != nil {
		return nil, err
	}
	var lost loss
	for _, p := range t.Partitions {
		lost.add(&p, p.End)
	}
	return &plan{
		Summary: fmt.Sprintf("Deletes %s with %s.", t.Name, lost.describe("about")),
		Warning: c.lossWarning(s, t), Confirm: t.Name, Command: diagnose.Command("topic delete", t.Name), Done: "Deleted " + t.Name + ".",
		apply: func() error {
			deleted, err := c.admin().DeleteTopic(c.ctx, t.Name)
			return withMessage(err, deleted.ErrMessage)
		},
	}, nil
}

func moveReplicas(c *call, in struct {
	Topic, Replicas string
	Partition       int32
}) (*plan, error) {
	s, t, err := c.topic(in.Topic)
	to, badReplicas := parseIDs("Brokers", in.Replicas)
	if err = cmp.Or(err, badReplicas, c.need(acl.Cluster, acl.Alter, acl.ClusterName)); err != nil {
		return nil, err
	}
	partition, at := t.Partition(in.Partition), client.TopicPartition{Topic: t.Name, Partition: in.Partition}
	if partition == nil {
		return nil, notFound("There is no partition %s.", at)
	}
	if len(to) == 0 || len(to) > len(s.Brokers) || len(reassign.Duplicates(to)) > 0 || slices.ContainsFunc(to, func(id int32) bool { return s.Broker(id) == nil }) {
		return nil, invalid("Name at least one of the cluster's brokers, and each only once.")
	}
	copies := int64(balance.Move{From: partition.Replicas, To: to}.Copies())
	p := &plan{Done: "The move has begun.",
		Summary: fmt.Sprintf("Moves %s from brokers %s to %s. That copies %s, without a throttle.", at, joinIDs(partition.Replicas), joinIDs(to), diagnose.Size(copies*max(partition.Size, 0)))}
	if len(to) < len(partition.Replicas)-len(partition.Adding) {
		p.Warning = "The partition will have fewer replicas."
	}
	p.apply = func() error {
		refused, err := reassign.Alter(c.ctx, c.client().Request, map[client.TopicPartition][]int32{at: to}, false)
		return cmp.Or(err, refused[at])
	}
	return p, nil
}

func electLeaders(c *call, in topicName) (*plan, error) {
	_, t, err := c.topic(in.Topic)
	if err = cmp.Or(err, c.need(acl.Cluster, acl.Alter, acl.ClusterName)); err != nil {
		return nil, err
	}
	p := &plan{Columns: []string{"Partition", "Leader", "New leader"}, Done: "Elected the preferred leaders."}
	for i, partition := range t.Partitions {
		if first := cmp.Or(partition.Replicas[:min(1, len(partition.Replicas))]...); partition.Leader != first && slices.Contains(partition.ISR, first) {
			p.addRow(i, partition.Leader, first)
		}
	}
	p.Summary = fmt.Sprintf("Makes the first replica the leader wherever it is in sync. That changes %s.", diagnose.Count(len(p.Rows), "partition"))
	p.apply = func() error {
		results, err := c.admin().ElectLeaders(c.ctx, kadm.ElectPreferredReplica, partitionsOf(t))
		for _, r := range results[t.Name] {
			if !errors.Is(r.Err, kerr.ElectionNotNeeded) && !errors.Is(r.Err, kerr.PreferredLeaderNotAvailable) {
				err = cmp.Or(err, withMessage(r.Err, r.ErrMessage))
			}
		}
		return err
	}
	return p, nil
}
