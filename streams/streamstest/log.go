// SPDX-License-Identifier: Apache-2.0

package streamstest

import (
	"gregor/streams/internal/format"
	"gregor/streams/internal/store"
	"gregor/streams/internal/task"
)

type message struct {
	topic     string
	partition int32
	task.Record
}

// topicLog holds the records of all partitions of a topic, in the order of writing.
type topicLog struct {
	messages  []message
	committed int             // messages that readers see
	read      int             // messages that Read has returned
	indexes   map[int32][]int // of the messages, by partition and offset
}

func (l *topicLog) end(partition int32) int64 { return int64(len(l.indexes[partition])) }

func (l *topicLog) abort() {
	for _, m := range l.messages[l.committed:] {
		l.indexes[m.partition] = l.indexes[m.partition][:l.end(m.partition)-1]
	}
	l.messages = l.messages[:l.committed]
}

func (d *Driver) log(topic string) *topicLog {
	if d.logs[topic] == nil {
		d.logs[topic] = &topicLog{indexes: map[int32][]int{}}
	}
	return d.logs[topic]
}

// send writes and processes a record of the test.
func (d *Driver) send(m message) {
	d.uncommitted = append(d.uncommitted, m)
	d.write(m)
	d.deliver()
}

func (d *Driver) write(m message) {
	if m.partition == task.ByKey {
		m.partition = format.Partition(m.Key, d.partitionCount(m.topic))
	}
	l := d.log(m.topic)
	m.Offset = l.end(m.partition)
	l.indexes[m.partition] = append(l.indexes[m.partition], len(l.messages))
	l.messages = append(l.messages, m)
	if d.readers[m.topic] != nil && d.backlog == nil {
		d.pending = append(d.pending, m)
	}
	for spec, global := range d.globals {
		if spec.Changelog == m.topic {
			_ = new(store.Restorer).Apply(global, m.Key, m.Value, m.Time)
		} // Only keys of windows can be malformed.
	}
}
