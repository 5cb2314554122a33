// SPDX-License-Identifier: Apache-2.0

package java

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
	"gregor/internal/testing/assert"
)

func TestWhenAConnectorCanBeSaved(t *testing.T) {
	needed := []store.JavaClass{{Class: "a.Sink", Type: "sink"}}
	with, without := []store.JavaPlugin{{Classes: needed}}, []store.JavaPlugin{{Name: "other"}}
	ready := store.JavaReport{State: store.JavaReady, Plugins: with, Loaded: needed}
	for _, c := range []struct {
		what       string
		own, other store.JavaReport
		waits      bool
		want       string
	}{
		{"both are ready", ready, ready, false, ""},
		{"one has no plug-in at all", ready, store.JavaReport{State: store.JavaAbsent}, false, ""},
		{"one has failed", ready, store.JavaReport{State: store.JavaFailed, Plugins: with}, false, ""},
		{"one has other plug-ins", ready, store.JavaReport{State: store.JavaReady, Plugins: without}, false, "error: 400 The worker other lacks the class a.Sink"},
		{"one with other plug-ins restarts", ready, store.JavaReport{State: store.JavaStarting, Plugins: without}, true, "error: 400 The worker other lacks"},
		{"one could not load the class", ready, store.JavaReport{State: store.JavaReady, Plugins: with, Warning: "old Java"}, false, "error: lacks the class a.Sink: old Java"},
		{"one starts, and none is ready", store.JavaReport{State: store.JavaAbsent}, store.JavaReport{State: store.JavaStarting}, true, "error: 503 The Java worker of other is not ready"},
		{"both have failed", store.JavaReport{State: store.JavaFailed, Problem: "no Java"}, store.JavaReport{State: store.JavaFailed}, false, "error: 503 The Java worker of own is not ready: no Java"},
	} {
		err := workers{{"own", c.own}, {"other", c.other}}.checkCanRun([]string{"a.Sink"})
		assert.Result(t, c.what, "", withStatus(err), c.want)
		assert.Equal(t, "whether a request waits when "+c.what, errors.Is(err, errStarting), c.waits)
	}
}

func TestOnlyReportsOfLivingWorkersCount(t *testing.T) {
	ready := store.JavaReport{State: store.JavaReady}
	r := newLeader(t, ready.Record("alive"), ready.Record("dead"))
	readyIDs := func() (ids []string) {
		for _, w := range r.workers().in(store.JavaReady) {
			ids = append(ids, w.id)
		}
		return ids
	}
	assert.Equal(t, "the ready workers before the group is described", readyIDs(), []string{"alive", "dead"})

	r.members.Store(members{ids: []string{"alive"}, at: time.Now()})
	assert.Equal(t, "the ready workers", readyIDs(), []string{"alive"})

	r.members.Store(members{err: errors.New("no coordinator")})
	assert.Equal(t, "the ready workers while the group is unknown", readyIDs(), nil)
}

func TestOnlyFaultsOfLivingWorkersAreCauses(t *testing.T) {
	failed := store.JavaReport{State: store.JavaFailed, Problem: "no Java"}
	r := newLeader(t, failed.Record("alive"), failed.Record("dead"))
	r.members.Store(members{ids: []string{"alive"}, at: time.Now()})
	assert.NoError(t, r.countJobs(t.Context()))

	if got := r.herder.JavaCauses(); len(got) != 1 || got[0].Subject != "alive" {
		t.Errorf("got %v, want one cause for the living worker", got)
	}
}

func TestStatusExplainsItself(t *testing.T) {
	j := plan.Job{Connector: "c"}
	for _, c := range []struct {
		what, state string
		report      store.JavaReport
		want        string
	}{
		{"a restart", store.Running, store.JavaReport{State: store.JavaReady, Address: "h:1", Crash: "killed"}, "RUNNING false: The Java worker was restarted a short time ago: killed"},
		{"a first start", store.Running, store.JavaReport{State: store.JavaStarting, Address: "h:1", Problem: isStarting}, "UNASSIGNED false: The Java worker of w is not ready: it is starting"},
		{"a start after a crash", store.Running, store.JavaReport{State: store.JavaStarting, Problem: isStarting, Crash: "killed"}, "UNASSIGNED true: The Java worker of w is not ready: it is starting. Before that, killed"},
		{"a removed plug-in", store.Running, store.JavaReport{State: store.JavaAbsent}, "UNASSIGNED true: No worker has a Java plug-in. Add one with gregor connect install"},
		{"a job that never had a worker", store.Unassigned, store.JavaReport{State: store.JavaReady, Address: "h:2"}, "UNASSIGNED false: "},
	} {
		stored := statuses{}.after([]store.Record{store.Status{State: c.state, WorkerID: "h:1"}.Record(j)})
		got := stored.of(j, workers{{"w", c.report}})
		assert.Equal(t, "the status after "+c.what, fmt.Sprintf("%s %v: %s", got.State, got.WorkerFailed, got.Trace), c.want)
	}
}

func TestEndOfAChildNamesTheNextStep(t *testing.T) {
	for _, c := range []struct{ exit, lastWords, want string }{
		{"signal: killed", "OutOfMemoryError long ago", "(signal: killed). It is started again. If nobody has killed it"},
		{"exit status 3", "java.lang.OutOfMemoryError: Java heap space", optionsSetting + "=-Xmx2g"},
		{"exit status 2", "SaslAuthenticationException", "Check its login"},
		{"exit status 2", "SunCertPathBuilderException", "Check its login"},
		{"exit status 2", "GroupAuthorizationException", "Give its user the permissions"},
		{"exit status 1", "Could not create the Java Virtual Machine", "Check " + optionsSetting},
		{"exit status 1", "", "(exit status 1). It is started again; the worker's log has its output"},
	} {
		assert.Result(t, c.exit+" after "+c.lastWords, "", explainEnd(c.exit, c.lastWords), "error: "+c.want)
	}
}
