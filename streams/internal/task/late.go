// SPDX-License-Identifier: Apache-2.0

package task

import (
	"slices"
	"strconv"

	"gregor/streams/internal/plan"
)

// LateHeader names the operator or store for which a record was late.
const LateHeader = "__streams.late"

// sendLate copies the record in progress to Config.LateTopic. It is sent as the task has read it, like a dead letter,
// because an operator may have no serde for what it receives.
func (t *Task) sendLate(n *plan.Node, name string, at int64) {
	if t.config.LateTopic == "" || n.Late != nil {
		return
	}

	c := &t.current
	headers := append(slices.Clip(c.Headers),
		Header{Key: LateHeader, Value: []byte(name)},
		Header{Key: LateHeader + ".topic", Value: []byte(c.Topic)},
		Header{Key: LateHeader + ".partition", Value: strconv.AppendInt(nil, int64(t.config.Partition), 10)},
		Header{Key: LateHeader + ".offset", Value: strconv.AppendInt(nil, c.Offset, 10)},
		Header{Key: LateHeader + ".time", Value: strconv.AppendInt(nil, at, 10)},
	)
	// With its own time, an old record would be deleted by the topic's retention at once.
	t.Send(Output{Topic: t.config.LateTopic, Partition: ByKey, Key: c.Key, Value: c.Value, Headers: headers, Time: t.now})
}
