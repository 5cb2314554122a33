// SPDX-License-Identifier: Apache-2.0

package java

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/connect/task"
	"gregor/internal/testing/assert"
)

// newLeader returns a runtime that does not run, beside a herder whose config topic is in memory and has the records.
func newLeader(t *testing.T, records ...store.Record) *Runtime {
	noBrokers := func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("this test has no brokers")
	}
	h := assert.Must(herder.New(herder.Options{
		Standalone: true, WorkerID: "127.0.0.1:8083", Log: slog.New(slog.DiscardHandler), ClientOptions: []kgo.Opt{kgo.Dialer(noBrokers)},
		Runtime: assert.Must(task.NewRuntime(task.Options{Dial: noBrokers})), Settings: connect.Config{dirSetting: t.TempDir()},
	}))
	ended := make(chan error)
	go func() { ended <- h.Run(t.Context()) }()
	t.Cleanup(func() { assert.NoError(t, <-ended) })

	r := New(Options{Herder: h, Interface: "127.0.0.1"})
	assert.NoError(t, r.write(t.Context(), records...))
	return r
}

// withStatus puts the HTTP status of a refusal in front of its message.
func withStatus(err error) error {
	if refusal, ok := errors.AsType[*herder.Error](err); ok {
		return fmt.Errorf("%d %w", refusal.Status, err)
	}
	return err
}

func TestClaimCoversWhatMayBeStored(t *testing.T) {
	refused := herder.Errorf(http.StatusBadRequest, "invalid")
	unknown := herder.Errorf(http.StatusServiceUnavailable, "no response")
	for _, c := range []struct {
		what, name string
		outcome    error
		want       []string
	}{
		{"a change", "old", nil, []string{"new.pin"}},
		{"a refused change", "old", refused, []string{"old.pin"}},
		{"a change that was not sent", "old", unsentError{unknown}, []string{"old.pin"}},
		{"a change with an unknown outcome", "old", unknown, []string{"new.pin", "old.pin"}},
		{"a refused creation", "new", refused, nil},
		{"a creation with an unknown outcome", "new", unknown, []string{"new.pin"}},
	} {
		r := newLeader(t, store.JavaClaim{Passwords: []string{"old.pin"}}.Record("old"))
		err := r.withClaim(t.Context(), c.name, store.JavaClaim{Passwords: []string{"new.pin"}}, func() error {
			assert.Equal(t, "a second change during "+c.what, r.withClaim(t.Context(), c.name, store.JavaClaim{}, nil), errConflict)
			return c.outcome
		})

		claim, claimed := r.herder.Snapshot().Java.Claims[c.name]
		assert.Equal(t, "the error of "+c.what, err, c.outcome)
		assert.Equal(t, "the passwords after "+c.what, claim.Passwords, c.want)
		assert.Equal(t, "whether the name is claimed after "+c.what, claimed, c.want != nil)
	}
}

func TestNameOfABuiltInConnectorCannotBeClaimed(t *testing.T) {
	r := newLeader(t, store.TargetRecord("c", store.TargetStopped), store.ConnectorRecord("c", map[string]string{"name": "c"}, ""))
	err := r.withClaim(t.Context(), "c", store.JavaClaim{}, func() error { return errors.New("it was saved") })
	assert.Result(t, "the claim", "", withStatus(err), "error: 409 Connector c already exists")
}

func TestRepairOfAName(t *testing.T) {
	for _, c := range []struct {
		what             string
		claimed, builtIn bool
		inJava           store.Target // empty if the children do not have it
		want             repair
	}{
		{"a Java connector", true, false, store.TargetStarted, nothing},
		{"a built-in connector", false, true, "", nothing},
		{"a claim without a connector", true, false, "", free},
		{"a connector without a claim", false, false, store.TargetStarted, adopt},
		{"a name in both groups", true, true, store.TargetPaused, halt},
		{"a name in both groups that is stopped in Java", true, true, store.TargetStopped, nothing},
	} {
		var own, children store.Snapshot
		if c.claimed {
			own.Java.Claims = map[string]store.JavaClaim{"c": {Declared: []string{"connector.class"}}}
		}
		if c.builtIn {
			own.Connectors = map[string]store.Connector{"c": {}}
		}
		if c.inJava != "" {
			children.Connectors = map[string]store.Connector{"c": {Target: c.inJava}}
		}
		assert.Equal(t, "the repair of "+c.what, repairOf("c", own, children), c.want)
	}
}
