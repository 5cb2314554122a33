// SPDX-License-Identifier: Apache-2.0

package java

import (
	"cmp"
	"context"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
)

// Connector is a Java connector as users see it.
type Connector struct {
	Name, Type string
	Config     map[string]string // as it was sent
	Tasks      []map[string]string
	Settings   []connect.Setting // as far as they decide what is a secret

	// Unknown is set if the children's topics cannot be read. Only the name and the type are known then.
	Unknown error
}

// Connectors returns the Java connectors by name. It does not wait for a child.
func (r *Runtime) Connectors(ctx context.Context) map[string]Connector {
	own, all := r.herder.Snapshot(), map[string]Connector{}
	if len(own.Java.Claims) == 0 {
		return all
	}

	t, err := r.awaitTopics(ctx)
	for name, claim := range own.Java.Claims {
		c := Connector{Name: name, Type: cmp.Or(claim.Type, "unknown"), Settings: settingsOf(claim), Unknown: err}
		if err == nil {
			stored := t.configs.Load().Connectors[name]
			c.Config, c.Tasks = asSent(stored.Config), stored.Tasks
		}
		if (c.Config != nil || err != nil) && !own.Has(plan.ConnectorJob(name)) {
			all[name] = c
		}
	}
	return all
}

// Connector returns a Java connector, also one that another worker has just created.
func (r *Runtime) Connector(ctx context.Context, name string) (Connector, bool) {
	own := r.herder.Snapshot()
	if own.Has(plan.ConnectorJob(name)) || own.Java.Authority.Key == nil {
		return Connector{}, false
	}

	c, found := r.Connectors(ctx)[name]
	if !found {
		r.herder.Refresh(ctx)
		r.Refresh(ctx)
		c, found = r.Connectors(ctx)[name]
	}
	return c, found
}

// Status returns the status of a job of c.
func (r *Runtime) Status(c Connector, j plan.Job) Status {
	if c.Unknown != nil {
		return Status{Status: store.Status{State: store.Unassigned, Trace: "The state is unknown. " + c.Unknown.Error()}}
	}

	s := r.topics.Load().statuses.Load().of(j, r.workers())
	if s.State != store.Failed {
		return s
	}

	if s.WorkerID != r.herder.WorkerID && usesReportedProvider(r.settings, c.Config) {
		s.Trace = withoutMessages(s.Trace) + "\nOnly the worker " + s.WorkerID + " shows the messages, which may have values of a config provider."
		return s
	}
	s.Trace = r.hide(r.secretsOf(c.Config, c.Settings).Hide(r.reported.hide(s.Trace)))

	// Some plug-ins log the cause, and throw an exception that only refers to the log.
	if output := r.output.Load(); output != nil && s.WorkerID == r.herder.WorkerID {
		if logged := output.Errors(c.Name); len(logged) > 0 {
			s.Trace = strings.TrimSpace(s.Trace) + "\nThe connector's last errors in the log:\n" + strings.Join(logged, "\n")
		}
	}
	return s
}
