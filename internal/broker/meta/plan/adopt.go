// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/fields"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/protocol/keptapi"
)

// AdoptLogs decides to make kept logs the replicas of their partitions, and returns these partitions. It creates the topic
// under its former id, or the partitions that it lacks. A repeated request changes nothing.
//
// Each broker that has a log becomes a replica. The most recent log leads and is the only member of the ISR, so the others
// catch up with it. The leader epoch begins a new era, which makes the former replicas of the partition keep their logs.
//
// No partition gets a kept log by chance, because an adoption record names the logs by their random ids. A
// broker that finds one of its own there exchanges the logs, whenever it applies the record, so the command has
// only one step. A partition that is added to a repaired topic begins in the middle of the era, so that a
// broker which was down does not take a lost log for its own.
func AdoptLogs(img *meta.Image, req *keptapi.Adoption, env Env) ([]meta.Record, []int32, error) {
	a := &adoption{draft: draft{img: img}, req: req, env: env, former: keptapi.Newest(req.Logs)}
	if err := a.readLogs(); err != nil {
		return nil, nil, err
	}
	if err := a.ensureTopic(); err != nil {
		return nil, nil, err
	}

	var adopted []int32
	for index := range a.partitions {
		done, err := a.adoptPartition(index)
		if err != nil {
			return nil, nil, err
		}
		if done {
			adopted = append(adopted, index)
		}
	}
	return a.records, adopted, a.err
}

type adoption struct {
	draft
	req *keptapi.Adoption
	env Env
	// former is the newest knowledge about the topic, or nil.
	former *keptapi.Former

	// readLogs sets the topic's id, the number of partitions that it had, and the logs of each with the most recent first.
	topic      meta.UUID
	partitions int32
	logs       map[int32][]keptapi.Log
}

func (a *adoption) readLogs() (err error) {
	if len(a.req.Logs) == 0 {
		return fail(kerr.InvalidRequest, "The request names no logs.")
	}
	if a.topic, err = meta.ParseUUID(a.req.Logs[0].TopicID); err != nil || a.topic == (meta.UUID{}) {
		return fail(kerr.InvalidRequest, "The topic id of the logs is not valid.")
	}
	if a.former != nil {
		a.partitions = a.former.Partitions
	}

	a.logs = map[int32][]keptapi.Log{}
	newestFirst := slices.SortedStableFunc(slices.Values(a.req.Logs), func(x, y keptapi.Log) int { return keptapi.Compare(y, x) })
	for _, l := range newestFirst {
		_, err := meta.ParseUUID(l.ID)
		if err != nil || l.TopicID != a.req.Logs[0].TopicID || l.Partition < 0 || l.Partition >= maxAdoptedPartitions {
			return fail(kerr.InvalidRequest, "Log %.40q is not valid, or is of another topic than the first.", l.ID)
		}
		if !slices.ContainsFunc(a.logs[l.Partition], func(better keptapi.Log) bool { return better.Broker == l.Broker }) {
			a.logs[l.Partition] = append(a.logs[l.Partition], l)
		}
		a.partitions = max(a.partitions, l.Partition+1)
	}
	if a.partitions > maxAdoptedPartitions {
		return fail(kerr.InvalidRequest, "A topic of more than %d partitions cannot be adopted.", maxAdoptedPartitions)
	}
	return nil
}

const maxAdoptedPartitions = 100_000

// ensureTopic creates the topic, without partitions, unless the cluster has it.
func (a *adoption) ensureTopic() error {
	if t := a.img.TopicByID(a.topic); t != nil {
		switch {
		case t.Name != a.req.Name:
			return fail(kerr.InvalidRequest, "The cluster has this topic under the name %s, and cannot have it twice.", t.Name)
		case a.img.Importing(t.Name):
			return fail(kerr.PolicyViolation, "Topic %s is a mirror or is being restored, so it has the partitions of its source.", t.Name)
		}
		return nil
	}
	if err := checkNewName(a.img, a.req.Name); err != nil {
		return err
	}

	created := kmsg.CreateTopicsRequestTopic{Topic: a.req.Name}
	for key, value := range a.settings() {
		created.Configs = append(created.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	settings, configs, err := newTopicSettings(&created, a.env.Schema)
	if err != nil {
		return err
	}
	if err := a.checkKeyMode(settings); err != nil {
		return err
	}
	if err := checkFlushReplicas(a.img, meta.Resource{Type: meta.TopicResource, Name: a.req.Name}, settings, a.env.Schema); err != nil {
		return err
	}
	a.add(meta.TopicRecord{Name: a.req.Name, ID: a.topic})
	a.add(configs...)
	return a.err
}

// settings returns the former settings without limits of retention, because a later change of those may be lost too.
func (a *adoption) settings() map[string]string {
	settings := map[string]string{"cleanup.policy": "delete"}
	if a.req.Name == internaltopic.Offsets || a.req.Name == internaltopic.Transactions {
		settings["cleanup.policy"] = "compact"
	}
	if a.former != nil {
		settings = map[string]string{}
		maps.Copy(settings, a.former.Settings)
	}

	maps.DeleteFunc(settings, func(name, _ string) bool { return !config.RecoveredScopes.Includes(name) })
	settings["retention.ms"] = "-1"
	settings["retention.bytes"] = "-1"
	maps.Copy(settings, a.req.Settings)
	isSingle := func(logs []keptapi.Log) bool { return len(logs) < 2 }
	if config.IsAllButOne(settings[config.TopicFlushReplicas]) && slices.ContainsFunc(slices.Collect(maps.Values(a.logs)), isSingle) {
		config.DropAllButOne(settings) // A single replica could not lead after a crash.
	}
	return settings
}

// adoptPartition returns whether the partition has its kept logs afterwards.
func (a *adoption) adoptPartition(index int32) (bool, error) {
	t, logs := a.img.TopicByID(a.topic), a.logs[index]
	present := t.Partition(index)
	switch {
	case present == nil && len(logs) == 0:
		return false, a.addEmptyPartition(index)
	case len(logs) == 0:
		return false, nil
	case slices.Contains(a.img.Adopted(a.topic, index), keptID(logs[0])):
		return true, nil
	case present != nil && !slices.Contains(a.req.Replace, index):
		return false, nil
	}
	if present != nil {
		if err := checkUnprotected(a.img, t.Name, "kept logs cannot replace its partitions"); err != nil {
			return false, err
		}
	}
	if err := a.checkHolders(index, logs); err != nil {
		return false, err
	}

	logs = spreadLeaders(logs, index)
	next := meta.Partition{Leader: logs[0].Broker, ISR: []int32{logs[0].Broker}}
	adopted := meta.AdoptionRecord{PartitionID: meta.PartitionID{Topic: a.topic, Index: index}}
	epoch := logs[0].LeaderEpoch
	for _, l := range logs {
		next.Replicas = append(next.Replicas, l.Broker)
		next.Dirs = append(next.Dirs, defaultDir(a.img.Broker(l.Broker)))
		adopted.Logs = append(adopted.Logs, keptID(l))
	}
	if present != nil {
		epoch = max(epoch, present.LeaderEpoch)
		next.PartitionEpoch = present.PartitionEpoch + 1
	}
	next.LeaderEpoch = meta.NextEra(epoch)

	a.add(meta.PartitionRecord{Topic: a.topic, Index: index, Partition: next}, adopted)
	a.restorePointer(t.Name, index, logs)
	return true, a.err
}

// keptID returns the id of a log that readLogs has checked.
func keptID(l keptapi.Log) meta.UUID {
	id, _ := meta.ParseUUID(l.ID)
	return id
}

// spreadLeaders rotates the logs that are equally recent, so that one broker does not lead every partition.
func spreadLeaders(logs []keptapi.Log, index int32) []keptapi.Log {
	equal := 1
	for equal < len(logs) && keptapi.Compare(logs[equal], logs[0]) == 0 {
		equal++
	}
	first := int(index) % equal
	return slices.Concat(logs[first:equal], logs[:first], logs[equal:])
}

// checkHolders refuses logs of brokers that are out of service, and a choice that may leave out the most recent log.
func (a *adoption) checkHolders(index int32, logs []keptapi.Log) error {
	for _, l := range logs {
		if b := a.img.Broker(l.Broker); b == nil || !b.Active() {
			return fail(kerr.BrokerNotAvailable, "Broker %d has a log of partition %d, and is not in service.", l.Broker, index)
		}
	}
	former := keptapi.Newest(logs)
	if former == nil || a.req.Incomplete {
		return nil
	}

	present := a.img.TopicByID(a.topic).Partition(index)
	for _, id := range former.Replicas {
		hasLog := slices.ContainsFunc(logs, func(l keptapi.Log) bool { return l.Broker == id })
		if !hasLog && (present == nil || !present.HasReplica(id)) {
			return fail(kerr.InvalidRequest, "Broker %d had a replica of partition %d, which may have more records. "+
				"Start that broker, or add --incomplete.", id, index)
		}
	}
	return nil
}

func (a *adoption) addEmptyPartition(index int32) error {
	if !a.req.Incomplete {
		return fail(kerr.InvalidRequest, "No broker keeps a log of partition %d. Start the brokers that had it, "+
			"or add --incomplete to create it empty.", index)
	}

	factor, newestEpoch := 0, int32(0)
	for _, logs := range a.logs {
		factor = max(factor, len(logs))
		newestEpoch = max(newestEpoch, logs[0].LeaderEpoch)
	}
	p := newPlacer(a.img, a.env.Random)
	if err := p.check(factor); err != nil {
		return err
	}
	empty := newPartition(a.img, p.place(factor, 1)[0])
	empty.LeaderEpoch = meta.FirstEpochBeside(meta.NextEra(newestEpoch)) // A broker that returns with a log of it then keeps that.
	a.add(meta.PartitionRecord{Topic: a.topic, Index: index, Partition: *empty})
	return a.err
}

// restorePointer gives a tiered partition the newest pointer that one of its brokers had, unless the metadata have a later
// manifest. The leader of any other partition compares a new pointer with the store, and deletes nothing if they differ.
func (a *adoption) restorePointer(topic string, index int32, logs []keptapi.Log) {
	var newest meta.Pointer
	for _, l := range logs {
		if l.Former == nil {
			continue
		}
		r := fields.Reader{B: l.Former.Pointer}
		if p := meta.ReadPointer(&r); r.Whole() && p.Sequence > newest.Sequence {
			newest = p
		}
	}

	present, _ := a.img.Pointer(a.topic, index)
	tiered, _ := a.img.Settings(meta.TopicResource, topic).Get(config.RemoteStorageEnable)
	if newest.Mode != meta.ModeTiered || !config.IsTiered(tiered) || present.Manifest.Number > newest.Manifest.Number {
		return
	}
	newest.Sequence = max(newest.Sequence, present.Sequence) + 1
	a.add(meta.PointerRecord{Topic: a.topic, Index: index, Pointer: newest})
}
