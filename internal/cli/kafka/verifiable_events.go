// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
)

// events prints one JSON object a line, each with its time and name first.
type events struct {
	env *Env
	mu  sync.Mutex // a line at a time
}

func (v *events) say(name string, more ...java.Member) {
	v.mu.Lock()
	defer v.mu.Unlock()
	raw, err := java.JSON(append(java.Object{{"timestamp", time.Now().UnixMilli()}, {"name", name}}, more...))
	if err != nil {
		v.env.println("Bad data can't be written as json: " + err.Error())
		return
	}
	v.env.println(string(raw))
}

func (v *events) sayRecord(r *kgo.Record) {
	v.say("record_data", java.Object{
		{"key", textOrNil(r.Key)}, {"value", textOrNil(r.Value)}, {"topic", r.Topic}, {"partition", r.Partition}, {"offset", r.Offset},
	}...)
}

func textOrNil(b []byte) any {
	if b == nil {
		return nil
	}
	return string(b)
}
