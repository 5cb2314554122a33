// SPDX-License-Identifier: Apache-2.0

package task_test

import (
	"context"
	"testing"

	"gregor/broker/brokertest"
	"gregor/connect"
	"gregor/connect/connecttest"
)

// schemaProbe is a source that reports the name of its topic's last schema.
type schemaProbe chan string

func (schemaProbe) Plan(_ context.Context, c connect.Config, _ int) ([]connect.Config, error) {
	return c.Repeat(1), nil
}

func (p schemaProbe) Open(ctx context.Context, c connect.Config, t connect.Task) (connect.SourceTask, error) {
	_, value, err := t.(interface {
		LastSchemas(context.Context, string) (key, value *connect.Schema, err error)
	}).LastSchemas(ctx, c["name"])

	switch {
	case err != nil:
		p <- err.Error()
	case value == nil:
		p <- "none"
	default:
		p <- value.Name
	}
	return nil, connect.ErrDone
}

func TestSourceLearnsTheSchemaOfItsLastRecord(t *testing.T) {
	t.Parallel()
	probe := make(schemaProbe, 10)
	h := connecttest.New(t, brokertest.Start(t).Addr(), connect.Plugin{Name: "probe", Source: func() connect.Source { return probe }})
	h.Produce("to-rows", `{"schema":{"type":"int8","name":"first"},"payload":1}`, `{"schema":{"type":"int8","name":"last"},"payload":1}`)
	h.Produce("to-text", "no JSON")
	h.Produce("to-empty")

	for name, want := range map[string]string{"rows": "last", "text": "none", "empty": "none", "absent": "none"} {
		h.Start(connect.Config{
			"name": name, "connector.class": "probe", "value.converter": "JsonConverter", "transforms": "k,r",
			"transforms.k.type": "ValueToKey", "transforms.k.fields": "id",
			"transforms.r.type": "RegexRouter", "transforms.r.regex": ".+", "transforms.r.replacement": "to-$0",
		})
		if got := <-probe; got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}
