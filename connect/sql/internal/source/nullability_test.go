// SPDX-License-Identifier: Apache-2.0

package source

import (
	"context"
	"testing"

	"gregor/connect"
)

type taskWithHistory struct {
	connect.Task
	key, value *connect.Schema
}

func (h taskWithHistory) LastSchemas(context.Context, string) (key, value *connect.Schema, err error) {
	return h.key, h.value, nil
}

func TestQueryContinuesTheSchemaOfItsTopic(t *testing.T) {
	required := &connect.Schema{Kind: connect.KindInt32}
	optional := required.AsOptional()
	row := func(name string, s *connect.Schema) *connect.Schema {
		return &connect.Schema{Kind: connect.KindStruct, Fields: []connect.Field{{Name: name, Schema: s}}}
	}
	unmarked := map[string]any{"incrementing": int64(0)}

	for name, c := range map[string]struct {
		offset       map[string]any
		key, value   *connect.Schema
		wantOptional bool
	}{
		"optional value":  {value: row("id", optional), wantOptional: true},
		"optional key":    {key: row("id", optional), wantOptional: true},
		"extracted key":   {key: optional, wantOptional: true},
		"Java's records":  {offset: unmarked, value: row("id", required)},
		"unrelated field": {value: row("other", optional)},
		"no trace":        {},
		"only an offset":  {offset: unmarked},
		"created again":   {offset: unmarked, value: row("id", optional), wantOptional: true},
	} {
		withDatabase(t, func(f *fixture) {
			f.setRows(1)
			f.runtime.Commit(connect.Record{Position: &connect.Position{Partition: map[string]any{"query": "query"}, Offset: c.offset}})
			config, err := configure("connector.class=JdbcSourceConnector query=SELECT~1 topic.prefix=t mode=incrementing " +
				"incrementing.column.name=id")
			if err != nil {
				f.Fatal(err)
			}

			f.task, err = new(connector).Open(f.Context(f.T.Context()), config, taskWithHistory{f.runtime, c.key, c.value})
			if err != nil {
				f.Fatal(err)
			}
			records, err := f.task.Read(f.T.Context())
			if err != nil {
				f.Fatal(err)
			}
			if got := records[0].Value.Schema.Fields[0].Schema.Optional; got != c.wantOptional {
				f.Errorf("%s: the id is optional = %v, want %v", name, got, c.wantOptional)
			}
		})
	}
}
