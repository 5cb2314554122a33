// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

// BeginImport creates a topic whose leaders append foreign batches. x says whose import it is; its
// topic and phase are filled in.
func BeginImport(img *meta.Image, t *kmsg.CreateTopicsRequestTopic, x meta.Import, env Env) ([]meta.Record, meta.UUID, error) {
	created, records, err := createTopic(img, nil, t, env)
	if err != nil {
		return nil, meta.UUID{}, err
	}
	x.Topic, x.Phase = created.TopicID, meta.ImportCopying
	return append(records, meta.ImportRecord{Import: x}), x.Topic, nil
}

// EndImport ends the copying, and raises the leader epochs so that no late batch is appended. The
// leaders then write their barriers. exact tells that the source has no more records; now is in ms.
func EndImport(img *meta.Image, topic meta.UUID, exact bool, now int64) ([]meta.Record, error) {
	old := img.Import(topic)
	if old == nil {
		return nil, standardError(kerr.UnknownTopicID)
	}
	if !old.Copies() {
		return nil, nil
	}
	x := *old
	x.Phase, x.Exact = meta.ImportEnding, exact
	x.Since, x.Deadline = now, 0
	t := img.TopicByID(topic)
	records := append(raiseAllEpochs(t), meta.ImportRecord{Import: x})
	for index, p := range t.Partitions() {
		imported := img.ImportedPartition(topic, index)
		imported.EndLeaderEpoch = p.LeaderEpoch + 1
		records = append(records, meta.ImportedPartitionRecord{Topic: topic, Index: index, ImportedPartition: imported})
	}
	return records, nil
}

// raiseAllEpochs separates a topic's own records from imported ones. Its groups may have offsets of the other history from then on.
func raiseAllEpochs(t *meta.Topic) (records []meta.Record) {
	for index, p := range t.Partitions() {
		next := *p
		next.Lossless = false
		next.LeaderEpoch++
		next.PartitionEpoch++
		records = append(records, meta.PartitionRecord{Topic: t.ID, Index: index, Partition: next})
	}
	return records
}

// ReleaseImport makes a topic whose import has ended an ordinary one.
func ReleaseImport(img *meta.Image, topic meta.UUID) ([]meta.Record, error) {
	switch x := img.Import(topic); {
	case x == nil:
		return nil, nil
	case x.Phase != meta.ImportEnded:
		return nil, fail(kerr.InvalidRequest, "The import into topic %s has not ended.", img.TopicByID(topic).Name)
	}
	return []meta.Record{meta.RemoveImportRecord{Topic: topic}}, nil
}

// ImportReport is what a broker reports of the imported partitions that it leads.
type ImportReport struct {
	Broker      int32
	BrokerEpoch int64
	Partitions  []ImportNote
	Stops       []PartitionStop
}

// ImportNote is the new state of a partition's import, from its leader in the given epoch.
type ImportNote struct {
	PartitionAtEpoch
	State meta.ImportedPartition
}

// PartitionStop is why the leader of a partition in the given epoch must not continue a mirror.
type PartitionStop struct {
	PartitionAtEpoch
	Reason string
}

// MirrorStop says why a mirror must not be continued.
type MirrorStop struct {
	Topic  meta.UUID
	Reason string
}

// ReportImports records what leaders report. It ignores the notes and stops of former leaders, so a
// leader must find its note in the metadata before it acts on it. An import ends with its last barrier.
func ReportImports(img *meta.Image, r *ImportReport, now int64) ([]meta.Record, error) {
	if err := checkBrokerEpoch(img, r.Broker, r.BrokerEpoch); err != nil {
		return nil, err
	}
	d := draft{img: img}
	var notes []meta.Record
	for _, n := range r.Partitions {
		if isCurrentNote(img, r.Broker, &n) {
			notes = append(notes, meta.ImportedPartitionRecord{Topic: n.Topic, Index: n.Partition, ImportedPartition: n.State})
		}
	}
	d.add(notes...)
	seen := map[meta.UUID]bool{}
	for _, n := range r.Partitions {
		if n.State.Ended && !seen[n.Topic] {
			seen[n.Topic] = true
			d.endIfComplete(n.Topic, now)
		}
	}
	for _, s := range r.Stops {
		if isLedBy(img, r.Broker, s.PartitionAtEpoch) {
			d.stop(MirrorStop{Topic: s.Topic, Reason: s.Reason})
		}
	}
	return d.records, d.err
}

func isLedBy(img *meta.Image, broker int32, at PartitionAtEpoch) bool {
	t := img.TopicByID(at.Topic)
	if t == nil {
		return false
	}
	p := t.Partition(at.Partition)
	return p != nil && p.Leader == broker && p.LeaderEpoch == at.Epoch
}

func isCurrentNote(img *meta.Image, broker int32, n *ImportNote) bool {
	x := img.Import(n.Topic)
	if x == nil || !isLedBy(img, broker, n.PartitionAtEpoch) {
		return false
	}
	if n.State.Ended {
		return x.Phase == meta.ImportEnding && !img.ImportedPartition(n.Topic, n.Partition).Ended
	}
	return x.Copies()
}

// draft collects the records of a change whose steps depend on each other. img has all of them.
type draft struct {
	img     *meta.Image
	records []meta.Record
	err     error // the first contradiction, which is a bug
}

func (d *draft) add(records ...meta.Record) {
	if d.err != nil || len(records) == 0 {
		return
	}
	next, _, err := d.img.With(records)
	if err != nil {
		d.err = err
		return
	}
	d.img = next
	d.records = append(d.records, records...)
}

// change adds a changed copy of an import, unless it is the same.
func (d *draft) change(old *meta.Import, edit func(*meta.Import)) {
	x := *old
	edit(&x)
	if x != *old {
		d.add(meta.ImportRecord{Import: x})
	}
}

func (d *draft) endIfComplete(topic meta.UUID, now int64) {
	old := d.img.Import(topic)
	if old == nil || old.Phase != meta.ImportEnding {
		return
	}
	for index := range d.img.TopicByID(topic).Partitions() {
		if !d.img.ImportedPartition(topic, index).Ended {
			return
		}
	}
	d.change(old, func(x *meta.Import) { x.Phase, x.Since = meta.ImportEnded, now })
}

// stop keeps the first reason. A promotion that waits is given up.
func (d *draft) stop(s MirrorStop) {
	old := d.img.Import(s.Topic)
	if !old.Copies() || old.Stopped != "" {
		return
	}
	d.change(old, func(x *meta.Import) {
		x.Stopped = s.Reason
		x.Phase, x.Deadline = meta.ImportCopying, 0
	})
}
