// SPDX-License-Identifier: Apache-2.0

package store

import (
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gregor/internal/service/connect/owner"
)

// The task was planned for an earlier owner, and committed after the next had saved the connector.
func TestTasksHaveTheOwnerOfTheirConnector(t *testing.T) {
	config := map[string]string{"connector.class": "file-sink"}
	earlier, later := owner.Owner{Principal: "User:ann"}.Assign(config, nil), owner.Owner{Principal: "User:bob"}.Assign(config, nil)
	records := slices.Concat([]Record{ConnectorRecord("c", later, "")}, TaskRecords("c", []map[string]string{earlier}))
	for _, r := range records {
		if !strings.Contains(string(r.Value), `"connector.class":"owned:file-sink"`) {
			t.Errorf("a worker that knows no owners would run %s", r.Value)
		}
	}
	configs := NewConfigs(slog.New(slog.DiscardHandler), nil, nil)
	configs.Apply(append(records, CommitRecord("c", 1)))
	task := configs.Load().Connectors["c"].Tasks[0]
	if o, _ := owner.Of(task); o.Principal != "User:bob" || task["connector.class"] != "file-sink" {
		t.Errorf("the task is %v, want a file-sink of User:bob", task)
	}
}

// These are the bytes of version 2 of the services' data, which every later release must read.
func TestStoredConnectorWithAnOwner(t *testing.T) {
	const (
		user      = `"gregor.owner":"{\"principal\":\"User:ann\",\"host\":\"10.0.0.7\",\"groups\":[\"finance\"],\"user\":\"ann\"}"`
		connector = `connector-c {"properties":{"connector.class":"owned:file-sink",` + user + `,"name":"c"}}`
		task      = `task-c-0 {"properties":{"connector.class":"owned:file-sink",` + user + `,"name":"c","task.class":"owned:a.Task"}}`
	)
	want := owner.Owner{Principal: "User:ann", Host: "10.0.0.7", Groups: []string{"finance"}, User: "ann"}
	c := replay(connector, task, `commit-c {"tasks":1}`).Connectors["c"]
	if len(c.Tasks) != 1 || c.Tasks[0]["task.class"] != "a.Task" {
		t.Fatalf("the tasks are %v, want one of the class a.Task", c.Tasks)
	}
	for _, config := range []map[string]string{c.Config, c.Tasks[0]} {
		if got, err := owner.Of(config); !reflect.DeepEqual(got, want) || config["connector.class"] != "file-sink" {
			t.Errorf("%v has the owner %+v, %v; want a file-sink of %+v", config, got, err, want)
		}
	}
	written := ConnectorRecord("c", want.Assign(map[string]string{"connector.class": "file-sink", "name": "c"}, nil), "")
	if got := written.Key + " " + string(written.Value); got != connector {
		t.Errorf("the connector is written as %s, want %s", got, connector)
	}
}
