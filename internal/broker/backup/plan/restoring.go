// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/protocol/internaltopic"
)

// Restoring is what the driver knows of a running restore. A new driver begins with nothing, because the leaders
// continue at the ends of their logs.
//
// In each round, call Next, do what it says, and pass the results of its calls to Record.
type Restoring struct {
	restore meta.Restore
	point   *Point
	byID    map[meta.UUID]*Topic
	// done has the leader epoch in which a task has succeeded. In another epoch it is repeated, because an unclean
	// election may have lost its result.
	done   map[Key]int32
	copied map[Key]int64 // the offsets of a partition that are in place
	// failures are kept while a task is tried again, until it gets further.
	failures map[Key]Result

	img     *meta.Image // of this round
	waiting []Key       // the tasks of this round
	lacks   Result      // what else this round lacks
}

// Round is what the driver has to do next.
type Round struct {
	Calls Calls
	// CreateOffsetsTopic: __consumer_offsets is needed and does not exist.
	CreateOffsetsTopic bool
	// Seal has all partitions with the leader epochs in which their records were found complete. The controller
	// ends the import, and the leaders write their barriers.
	Seal []metaplan.PartitionAtEpoch
	// End: everything is in place, and clients may use the topics.
	End bool
}

// NewRestoring begins to drive a restore of a point.
func NewRestoring(restore meta.Restore, point *Point) *Restoring {
	r := &Restoring{
		restore: restore, point: point, byID: map[meta.UUID]*Topic{},
		done: map[Key]int32{}, copied: map[Key]int64{}, failures: map[Key]Result{},
	}
	for i := range point.Topics {
		r.byID[point.Topics[i].ID] = &point.Topics[i]
	}
	return r
}

// eachPartition yields the partitions of the restore, with their topics in the point.
func (r *Restoring) eachPartition(yield func(Key, *Topic) bool) {
	for t, id := range r.img.RestoringTopics() {
		source := r.byID[id]
		for i := 0; source != nil && i < len(source.Partitions); i++ {
			if !yield(Key{t.ID, int32(i)}, source) {
				return
			}
		}
	}
}

// Next begins a round. The records come first, then the barriers, and then the offsets of groups.
func (r *Restoring) Next(img *meta.Image) Round {
	r.img, r.waiting, r.lacks = img, nil, Result{}
	round := Round{Calls: Calls{}}
	var copies, ends bool
	for t, id := range img.RestoringTopics() {
		if r.byID[id] == nil {
			r.lacks = Result{Err: fmt.Sprintf("point %d in the store does not have topic %s", r.restore.Point, t.Name), Stuck: true}
			return round
		}
		x := img.Import(t.ID)
		copies = copies || x.Copies()
		ends = ends || (x != nil && x.Phase == meta.ImportEnding)
	}
	switch {
	case copies:
		r.askLeaders(&round)
	case ends:
		r.awaitBarriers()
	default:
		r.askCoordinators(&round)
	}
	return round
}

func (r *Restoring) askLeaders(round *Round) {
	var imported []metaplan.PartitionAtEpoch
	for k, source := range r.eachPartition {
		r.ask(round.Calls, Import, Task{Key: k, Partition: source.Partitions[k.Index], Source: source.ID})
		imported = append(imported, metaplan.PartitionAtEpoch{Topic: k.Topic, Partition: k.Index, Epoch: r.done[k]})
	}
	if len(r.waiting) == 0 {
		round.Seal = imported
	}
}

// ask adds a task to the calls, unless it has succeeded at the present leader.
func (r *Restoring) ask(calls Calls, step Step, t Task) {
	state := r.state(t.Key)
	t.Epoch = state.LeaderEpoch
	if epoch, done := r.done[t.Key]; done && epoch == t.Epoch {
		return
	}
	delete(r.done, t.Key)
	r.waiting = append(r.waiting, t.Key)
	if state.Leader != meta.NoLeader {
		calls.add(state.Leader, Call{Step: step, ID: r.restore.ID, Cluster: r.restore.Cluster}, t)
	}
}

func (r *Restoring) state(k Key) *meta.Partition { return r.img.TopicByID(k.Topic).Partition(k.Index) }

func (r *Restoring) awaitBarriers() {
	for k := range r.eachPartition {
		if !r.img.ImportedPartition(k.Topic, k.Index).Ended {
			r.waiting = append(r.waiting, k)
		}
	}
}

func (r *Restoring) askCoordinators(round *Round) {
	groups := r.groups()
	topic := r.img.Topic(internaltopic.Offsets)
	if len(groups) > 0 && topic == nil {
		r.lacks.Err = "the topic " + internaltopic.Offsets + " does not exist yet, and needs offsets.topic.replication.factor brokers"
		round.CreateOffsetsTopic = true
		return
	}
	byCoordinator := map[int32][]Group{}
	for _, g := range groups {
		index := coord.PartitionFor(g.ID, int32(topic.Len()))
		byCoordinator[index] = append(byCoordinator[index], g)
	}
	for _, k := range internalPartitions(r.img, internaltopic.Offsets) {
		if groups := byCoordinator[k.Index]; groups != nil {
			r.ask(round.Calls, Offsets, Task{Key: k, Groups: AppendGroups(nil, groups)})
		}
	}
	round.End = len(r.waiting) == 0
}

// groups returns the offsets in the restored topics, with their new ids. An offset behind the end of a partial point
// is lowered, because its consumer would otherwise be reset or skip new records.
func (r *Restoring) groups() (groups []Group) {
	if !r.restore.Groups {
		return nil
	}
	newIDs := map[meta.UUID]meta.UUID{}
	for t, source := range r.img.RestoringTopics() {
		newIDs[source] = t.ID
	}
	for _, g := range r.point.Groups {
		restored := Group{ID: g.ID, Share: g.Share}
		for _, o := range g.Offsets {
			if id, ok := newIDs[o.Topic]; ok && int(o.Partition) < len(r.byID[o.Topic].Partitions) {
				o.Offset = min(o.Offset, r.byID[o.Topic].Partitions[o.Partition].End)
				o.Topic = id
				restored.Offsets = append(restored.Offsets, o)
			}
		}
		if len(restored.Offsets) > 0 {
			groups = append(groups, restored)
		}
	}
	return groups
}

// Record takes the result of a task of this round.
func (r *Restoring) Record(t Task, result Result) {
	if copied := min(result.Partition.End, t.Partition.End) - t.Partition.Start; copied > r.copied[t.Key] {
		r.copied[t.Key] = copied
		delete(r.failures, t.Key)
	}
	switch {
	case result.Done():
		r.done[t.Key] = t.Epoch
		delete(r.failures, t.Key)
	case result.Err != "":
		r.failures[t.Key] = result
	case r.restore.SkipDamaged && r.failures[t.Key].Stuck:
		// The leader examines the partition, which copies nothing for a while.
		delete(r.failures, t.Key)
	}
}

// Progress returns how far the records have come.
func (r *Restoring) Progress() (progress backupapi.Progress) {
	for k, source := range r.eachPartition {
		p := source.Partitions[k.Index]
		copied := r.copied[k]
		if _, done := r.done[k]; done || !r.img.Import(k.Topic).Copies() {
			copied = p.End - p.Start
			progress.Done++
		}
		progress.Partitions++
		progress.Offsets += p.End - p.Start
		progress.Copied += copied
	}
	return progress
}

// Obstacle returns what keeps the restore from going on, or "". It prefers one that needs the operator.
func (r *Restoring) Obstacle() (text string, stuck bool) {
	found := r.lacks
	for _, k := range r.waiting {
		failure := r.failures[k]
		if r.state(k).Leader == meta.NoLeader {
			failure = Result{Err: "it has no leader"}
		}
		if failure.Err != "" && (found.Err == "" || (failure.Stuck && !found.Stuck)) {
			found = Result{Err: fmt.Sprintf("%s-%d: %s", r.img.TopicByID(k.Topic).Name, k.Index, failure.Err), Stuck: failure.Stuck}
		}
	}
	return found.Err, found.Stuck
}

// Access returns the records that end the restore, besides those that open its topics.
func (r *Restoring) Access() []meta.Record {
	if !r.restore.Access {
		return nil
	}
	return r.point.Access
}
