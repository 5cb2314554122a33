// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"slices"

	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/internaltopic"
)

const largestKept = 5

// diskContent is what a broker reports on one of its disks.
type diskContent struct {
	replicas int
	size     int64
	largest  []diagnose.TopicSize
}

// buildBrokers counts what each broker and disk holds.
func (c *collector) buildBrokers(s *Snapshot) {
	for _, b := range c.brokers {
		counted := b.topics
		b.topics = b.mirror.Topics
		if len(b.contents) != len(b.Disks) || !updateContents(b.contents, counted, b.topics) {
			b.contents = make([]diskContent, len(b.Disks))
			updateContents(b.contents, nil, b.topics)
		}
		x := b.Broker
		x.Disks = slices.Clone(x.Disks)
		x.Leaders, x.Replicas = c.layout.leaders[b.ID], c.layout.replicas[b.ID]
		for dir, d := range b.contents {
			disk := &x.Disks[dir]
			x.Size += d.size
			disk.Logs, disk.Replicas = d.size, d.replicas
			disk.Largest = slices.Clone(d.largest)
		}
		s.Brokers = append(s.Brokers, x)
	}
	s.Transactions = openTransactions(c.brokers)
}

// updateContents counts the topics that have changed. It fails if one of the largest has shrunk, since any other
// may follow it.
func updateContents(disks []diskContent, counted, current activity.Topics) bool {
	var old, now activity.Topic
	for name := range current.ChangedSince(counted) {
		counted.Read(name, &old)
		current.Read(name, &now)
		for dir := range disks {
			d := &disks[dir]
			replicas, size := onDisk(&old, dir)
			if i := slices.IndexFunc(d.largest, func(t diagnose.TopicSize) bool { return t.Topic == name }); i >= 0 {
				if _, grown := onDisk(&now, dir); grown < size {
					return false
				}
				d.largest = slices.Delete(d.largest, i, i+1)
			}
			d.replicas -= replicas
			d.size -= size
			d.add(&now, dir)
		}
	}
	return true
}

func (d *diskContent) add(t *activity.Topic, dir int) {
	replicas, size := onDisk(t, dir)
	d.replicas += replicas
	d.size += size
	if size <= 0 || internaltopic.Is(t.Name) {
		return
	}
	added := diagnose.TopicSize{Topic: t.Name, Bytes: size, Retention: t.Retention}
	i, _ := slices.BinarySearchFunc(d.largest, added, func(a, b diagnose.TopicSize) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Topic, b.Topic))
	})
	d.largest = slices.Insert(d.largest, i, added)[:min(len(d.largest)+1, largestKept)]
}

func onDisk(t *activity.Topic, dir int) (replicas int, size int64) {
	for _, r := range t.Replicas {
		if int(r.Dir) == dir {
			replicas++
			size += r.Size
		}
	}
	return replicas, size
}
