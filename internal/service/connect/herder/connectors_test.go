// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/connect"
	"gregor/internal/service/connect/owner"
	"gregor/internal/service/connect/store"
	"gregor/internal/testing/assert"
)

func TestCreate(t *testing.T) {
	for _, c := range []struct {
		what, name, state string
		config            connect.Config
		want              string
	}{
		{"a valid connector", "d", "", validConfig, "target-state-d connector-d"},
		{"a state in lower case", "d", "paused", validConfig, "target-state-d connector-d"},
		{"an unknown state", "d", "FAILED", validConfig, "error: 400 initial_state must be"},
		{"a name that exists", "c", "", validConfig, "error: 409 Connector c already exists"},
		{"the name of a Java connector", "j", "", validConfig, "error: 409 Connector j already exists, or is being created, as a Java"},
		{"another name in the properties", "d", "", validConfig.With("name", "e"), "error: 400 Connector name configuration (e)"},
		{"a name that is a path", "..", "", validConfig, "error: 400 A connector name has"},
		{"a line break in the name", "a\nb", "", validConfig, "error: 400 A connector name has"},
		{"a name that is not UTF-8", "a\xff", "", validConfig, "error: 400 A connector name has"},
		{"a long name", strings.Repeat("n", maxNameBytes+1), "", validConfig, "error: 400 A connector name has"},
		{"an owner of the sender's choice", "d", "", validConfig.With(owner.Property, "User:root"), "error: cannot be set"},
		{"a large configuration", "d", "", validConfig.With("pin", strings.Repeat("x", maxConfigBytes)), "error: 413 The configuration has"},
		{"an unknown class", "d", "", validConfig.With("connector.class", "absent"), "error: 400 "},
		{"a missing setting", "d", "", connect.Config{"connector.class": "idle"}, "error: 400 Connector configuration is invalid"},
	} {
		h := newLeader(t).withConnector()
		h.storeConfigs(store.JavaClaim{}.Record("j"))

		err := h.Create(t.Context(), c.name, c.config, c.state, owner.Owner{})
		written := h.configTopic.takeKeys()
		assert.Result(t, c.what, written, withStatus(err), c.want)
		if err != nil {
			assert.Equal(t, "the records after the refusal of "+c.what, written, "")
		}
	}
}

func TestChangesOfAConnector(t *testing.T) {
	ctx := t.Context()
	put := func(name string) func(testHerder) error {
		return func(h testHerder) error {
			created, err := h.Put(ctx, name, validConfig, owner.Owner{})
			assert.Equal(t, "whether PUT has created "+name, created, name == "d")
			return err
		}
	}
	stopped := func(then func(testHerder) error) func(testHerder) error {
		return func(h testHerder) error {
			h.storeConfigs(store.CommitRecord("c", 0), store.TargetRecord("c", store.TargetStopped))
			return then(h)
		}
	}
	failing := func(err error) func(testHerder) error {
		return func(h testHerder) error {
			h.configTopic.err = err
			return h.Delete(ctx, "c")
		}
	}
	putTasks := func(h testHerder) error { return h.PutTasks(ctx, "c", []map[string]string{{}, {}}) }
	changeOffsets := func(h testHerder) error {
		return h.ChangeOffsets(ctx, "c", func(map[string]string) error { return errors.New("the offsets are changed") })
	}

	for _, c := range []struct {
		what   string
		change func(testHerder) error
		want   string
	}{
		{"PUT keeps the target state", put("c"), "connector-c"},
		{"PUT starts a new connector", put("d"), "target-state-d connector-d"},
		{"PUT with the name of a Java connector", put("j"), "error: 409 "},
		{"PATCH of an unknown connector", func(h testHerder) error { return h.Patch(ctx, "d", nil, nil, owner.Owner{}) }, "error: 404 "},
		{"PATCH removes a required setting", func(h testHerder) error { return h.Patch(ctx, "c", nil, []string{"topic"}, owner.Owner{}) }, "error: 400 "},
		{"a pause", func(h testHerder) error { return h.SetTarget(ctx, "c", store.TargetPaused) }, "target-state-c"},
		{"a pause of an unknown connector", func(h testHerder) error { return h.SetTarget(ctx, "d", store.TargetPaused) }, "error: 404 "},
		{"a stop removes the tasks first", func(h testHerder) error { return h.SetTarget(ctx, "c", store.TargetStopped) }, "commit-c target-state-c"},
		{"a deletion", func(h testHerder) error { return h.Delete(ctx, "c") }, "-connector-c -target-state-c"},
		{"tasks are committed last", putTasks, "task-c-0 task-c-1 commit-c"},
		{"tasks of a stopped connector", stopped(putTasks), "error: 400 Cannot submit non-empty set"},
		{"offsets of a running connector", changeOffsets, "error: 400 Connectors must be in the STOPPED state"},
		{"offsets of a stopped connector", stopped(changeOffsets), "error: the offsets are changed"},
		{"a record that the brokers find too large", failing(kerr.MessageTooLarge), "error: 413 "},
		{"a write that fails", failing(kerr.NotEnoughReplicas), "error: NOT_ENOUGH_REPLICAS"},
	} {
		h := newLeader(t).withConnector()
		h.storeConfigs(store.JavaClaim{}.Record("j"))
		err := c.change(h)
		assert.Result(t, c.what, h.configTopic.takeKeys(), withStatus(err), c.want)
	}
}

func TestHiddenSecretKeepsItsValue(t *testing.T) {
	h := newLeader(t).withConnector()
	_, err := h.Put(t.Context(), "c", validConfig.With("pin", "[hidden]"), owner.Owner{})
	assert.NoError(t, err)
	assert.Equal(t, "the stored pin", h.Snapshot().Connectors["c"].Config["pin"], "s3cret")
}

func TestTasksAreSubmittedOnlyIfTheyAreNew(t *testing.T) {
	h := newLeader(t).withConnector()
	stored := h.Snapshot().Connectors["c"]
	changed := []map[string]string{{"part": "1"}}
	for _, c := range []struct {
		what     string
		revision int64
		tasks    []map[string]string
		want     string
	}{
		{"the same tasks", stored.Revision, stored.Tasks, ""},
		{"tasks of an earlier configuration", stored.Revision - 1, changed, ""},
		{"other tasks", stored.Revision, changed, "task-c-0 commit-c"},
	} {
		err := h.submitTasks(t.Context(), "c", c.revision, c.tasks)
		assert.Result(t, c.what, h.configTopic.takeKeys(), err, c.want)
	}
}

func TestReplacedTaskMayNotProduce(t *testing.T) {
	h := newLeader(t).withConnector()
	revision := h.Snapshot().Connectors["c"].TasksRevision
	assert.Equal(t, "the check of a task that is not assigned", h.checkCurrent(t.Context(), taskJob, revision), errSuperseded)

	h.changeMembership(func(m *membership) { m.jobs = append(m.jobs, taskJob) })
	assert.Equal(t, "the check of the current task", h.checkCurrent(t.Context(), taskJob, revision), nil)
	assert.Equal(t, "the check of an earlier task", h.checkCurrent(t.Context(), taskJob, revision-1), errSuperseded)

	for _, want := range []string{"tasks-fencing-c", ""} {
		err := h.requestFencing(t.Context(), "c", revision)
		assert.Result(t, "the records of fencing", h.configTopic.takeKeys(), err, want)
	}
}
