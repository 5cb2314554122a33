// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/raw"
	"gregor/internal/testing/localgregor"
)

// plain compares topics without an index in this program and in an earlier one. A second node of the earlier program shows the noise.
// The nodes do not sync, because the cost of a sync would hide a difference.
func plain(t *trial) {
	var nodes []*node
	for _, program := range []string{t.before, t.gregor, t.before} {
		n := t.startGregor(localgregor.Node{Program: program, Settings: []string{"gregor.durable=false"}})
		n.create("plain", nil)
		nodes = append(nodes, n)
	}
	all := func(title string, operation func(*node) error) {
		var sides []side
		for i, name := range []string{"earlier program", "this program", "earlier program again"} {
			sides = append(sides, side{name, nodes[i].server, func() error { return operation(nodes[i]) }})
		}
		t.compare(title, sides...)
	}

	all("100 requests with one record", producer(1, eventValue))
	all("100 requests with 200 small records", producer(smallBatch, smallValue))
	all("One idempotent append", (*node).appendPlain)
	all("One fetch of 16 KiB", (*node).fetchPlain)
}

func producer(records int, value []byte) func(*node) error {
	batch := raw.KeyedBatch(records, func(i int) []byte { return appendKey(nil, i) }, value)
	request := raw.Produce("plain", []int32{0}, batch, -1)
	return func(n *node) error {
		_, err := n.conn.Repeat(request, 5, func(sent int) bool { return sent < 100 })
		return err
	}
}

func (n *node) fetchPlain() error {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = 16 << 10
	request := kmsg.NewPtrFetchRequest()
	request.Version = 11
	request.Topics = []kmsg.FetchRequestTopic{{Topic: "plain", Partitions: []kmsg.FetchRequestTopicPartition{partition}}}

	var response kmsg.FetchResponse
	if err := n.conn.Ask(request, &response); err != nil {
		return err
	}
	if len(response.Topics) == 0 || len(response.Topics[0].Partitions[0].RecordBatches) == 0 {
		return errors.Join(errors.New("a fetch has returned no records"), kerr.ErrorForCode(response.ErrorCode))
	}
	return nil
}
