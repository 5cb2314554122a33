// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"context"
	"maps"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"gregor/connect"
	"gregor/internal/base/release"
	"gregor/internal/service/connect/behaviour"
	"gregor/internal/service/connect/owner"
	"gregor/internal/service/connect/secret"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/connect/tablesink"
)

const (
	maxNameBytes   = 1024
	maxConfigBytes = 512 << 10 // a task's record repeats the configuration, and must fit into a batch
)

// InvalidHint ends the message about an invalid configuration. kcctl removes it by its text.
const InvalidHint = "\nYou can also find the above list of errors at the endpoint `/connector-plugins/{connectorType}/config/validate`"

// Create adds a connector. initialState is RUNNING, PAUSED, STOPPED or empty (KIP-980).
//
// Here and in Put and Patch, by is the user as whom the connector is to act, or nobody if an administrator saves it.
func (h *Herder) Create(ctx context.Context, name string, config map[string]string, initialState string, by owner.Owner) error {
	target, err := initialTarget(initialState)
	if err != nil {
		return err
	}
	o, err := h.originOfCreated(ctx, name, config, by)
	if err != nil {
		return err
	}
	return h.create(ctx, name, config, target, o)
}

// CreateFromFile is Create for a file of a standalone worker, whose connector need not be new.
func (h *Herder) CreateFromFile(ctx context.Context, config connect.Config, initialState string) error {
	target, err := initialTarget(initialState)
	if err != nil {
		return err
	}
	b, err := h.Runtime.BehaviourOfFile(ctx, config)
	if err != nil {
		return err
	}
	return h.create(ctx, config.String("name"), config, target, origin{behaviour: b})
}

// origin is what a saved connector gets besides its properties.
type origin struct {
	by        owner.Owner
	stored    connect.Config // nil for a new connector
	behaviour connect.Behaviour
}

func (h *Herder) originOf(s store.Snapshot, name string, by owner.Owner) origin {
	return origin{by, s.Connectors[name].Config, h.Behaviour(s, name)}
}

// originOfCreated reads the offsets that a deleted connector may have left. Meanwhile, other requests can change connectors.
func (h *Herder) originOfCreated(ctx context.Context, name string, config connect.Config, by owner.Owner) (o origin, err error) {
	// An invalid configuration must not wake a worker that has had no connector yet.
	o = origin{by: by, behaviour: connect.LatestBehaviour()}
	if _, err := h.validRecord(name, config, o); err != nil {
		return o, err
	}
	if _, err := h.awaitLeader(ctx, false); err != nil {
		return o, err
	}

	o.behaviour, err = h.Behaviours.BehaviourOfCreated(ctx, by.Assign(config.With("name", name), nil))
	if err != nil {
		return o, Errorf(http.StatusServiceUnavailable, "%v", err)
	}
	return o, nil
}

// recordBehaviour lets the version with which a connector is about to be stored outlast its deletion.
func (h *Herder) recordBehaviour(ctx context.Context, name string, config connect.Config, o origin) error {
	b := WithBehaviour(config, o.behaviour).Behaviour()
	if o.stored != nil && b == o.behaviour {
		return nil
	}
	return within(ctx, requestTimeout, func(ctx context.Context) error { return h.Behaviours.RecordBehaviour(ctx, name, b) })
}

func initialTarget(state string) (store.Target, error) {
	targets := map[string]store.Target{
		"": store.TargetStarted, store.Running: store.TargetStarted, store.Paused: store.TargetPaused,
		store.Stopped: store.TargetStopped,
	}
	target, ok := targets[strings.ToUpper(state)]
	if !ok {
		return target, Errorf(http.StatusBadRequest, "initial_state must be RUNNING, PAUSED or STOPPED, not %q", state)
	}
	return target, nil
}

func (h *Herder) create(ctx context.Context, name string, config map[string]string, target store.Target, o origin) error {
	record, err := h.validRecord(name, config, o)
	if err != nil {
		return err
	}
	return h.asLeader(ctx, func(u update) error {
		if _, exists := u.Connectors[name]; exists {
			return Errorf(http.StatusConflict, "Connector %s already exists", name)
		}
		if err := u.checkUnclaimed(name); err != nil {
			return err
		}
		if err := h.recordBehaviour(ctx, name, config, o); err != nil {
			return err
		}
		return u.write(store.TargetRecord(name, target), record)
	})
}

// Put creates a connector or replaces its configuration.
func (h *Herder) Put(ctx context.Context, name string, config map[string]string, by owner.Owner) (created bool, err error) {
	// What is valid depends on the stored connector's version of behaviour.
	if err := h.AwaitReadable(ctx); err != nil {
		return false, err
	}

	// If another request deletes the connector meanwhile, it is created again with the forms that it had.
	o := h.originOf(h.Snapshot(), name, by)
	if o.stored == nil {
		o, err = h.originOfCreated(ctx, name, config, by)
	} else {
		_, err = h.validRecord(name, config, o)
	}
	if err != nil {
		return false, err
	}

	ifMissing := origin{by: by, behaviour: max(o.behaviour, release.Behaviour04)}
	err = h.asLeader(ctx, func(u update) error {
		if _, exists := u.Connectors[name]; exists {
			return h.replace(ctx, u, name, config, by)
		}
		record, err := h.validRecord(name, config, ifMissing)
		if err != nil {
			return err
		}
		if err := u.checkUnclaimed(name); err != nil {
			return err
		}
		if err := h.recordBehaviour(ctx, name, config, ifMissing); err != nil {
			return err
		}
		created = true
		return u.write(store.TargetRecord(name, store.TargetStarted), record)
	})
	return created, err
}

// Patch changes and removes some properties of a connector (KIP-477).
//
// Differs from Kafka: a change adds to the lists of tokens of an exact copy, which only Gregor has.
func (h *Herder) Patch(ctx context.Context, name string, changed map[string]string, removed []string, by owner.Owner) error {
	return h.updateConnector(ctx, name, func(u update, c store.Connector) error {
		config := owner.Strip(behaviour.AsWritten(c.Config, c.Behaviour))
		maps.Copy(config, tablesink.KeepTokens(config, changed))
		for _, key := range removed {
			delete(config, key)
		}
		return h.replace(ctx, u, name, config, by)
	})
}

// replace stores the configuration of a connector that exists.
func (h *Herder) replace(ctx context.Context, u update, name string, config connect.Config, by owner.Owner) error {
	o := h.originOf(u.Snapshot, name, by)
	record, err := h.validRecord(name, config, o)
	if err != nil {
		return err
	}
	if err := h.recordBehaviour(ctx, name, config, o); err != nil {
		return err
	}
	return u.write(record)
}

// validRecord checks a configuration, and returns the record that stores it with its name, owner and version of behaviour.
func (h *Herder) validRecord(name string, config connect.Config, o origin) (store.Record, error) {
	// Whoever may change a connector may read its secrets, but not its owner's password, which is therefore never kept.
	keepable := connect.Config(owner.Strip(o.stored))
	delete(keepable, owner.PasswordProperty)
	config, err := secret.KeepStored(config, keepable, h.Runtime.Declared(keepable))
	if err != nil {
		return store.Record{}, Errorf(http.StatusBadRequest, "%v", err)
	}

	named := o.by.Assign(behaviour.AsStored(config).With("name", name), o.stored)
	running := WithBehaviour(named, o.behaviour)
	record := store.ConnectorRecord(name, named, behaviour.RecordLabel(config, running.Behaviour()))
	if err := CheckStorable(name, config, record); err != nil {
		return record, err
	}
	validation, err := h.Runtime.Validate(running)
	if err != nil {
		return record, Errorf(http.StatusBadRequest, "%v", err)
	}
	if problems := validation.Errors(); len(problems) > 0 {
		return record, Errorf(http.StatusBadRequest, "Connector configuration is invalid and contains the following %d error(s):\n%s%s", len(problems), strings.Join(problems, "\n"), InvalidHint)
	}
	return record, h.checkObeyed(running, o.stored)
}

// CheckStorable applies the limits of all connectors to a configuration as it was sent, and to its record.
func CheckStorable(name string, config connect.Config, record store.Record) error {
	switch {
	case owner.Has(config):
		return Errorf(http.StatusBadRequest, "%s cannot be set: a connector belongs to the user who saves it", owner.Property)
	case config.Has("name") && config.String("name") != name:
		return Errorf(http.StatusBadRequest, "Connector name configuration (%s) doesn't match connector name in the URL (%s)", config["name"], name)
	case len(name) > maxNameBytes || name == "." || name == ".." || !utf8.ValidString(name) ||
		strings.ContainsFunc(name, unicode.IsControl):
		return Errorf(http.StatusBadRequest, `A connector name has at most %d bytes of UTF-8 without control characters, and is not "." or ".."`, maxNameBytes)
	case len(record.Value) > maxConfigBytes:
		return Errorf(http.StatusRequestEntityTooLarge, "The configuration has %d bytes; the limit is %d", len(record.Value), maxConfigBytes)
	}
	return nil
}

// Delete removes a connector. Its offsets stay.
func (h *Herder) Delete(ctx context.Context, name string) error {
	return h.updateConnector(ctx, name, func(u update, _ store.Connector) error {
		if err := u.write(store.DeletionRecords(name)...); err != nil {
			return err
		}
		// A new connector of this name must not inherit the topics. After an error the reporter removes them.
		_ = within(ctx, requestTimeout, func(ctx context.Context) error { return h.forgetTopics(ctx, name) })
		return nil
	})
}

// SetTarget pauses, resumes or stops a connector. Only stopping, which removes the tasks, needs the leader.
func (h *Herder) SetTarget(ctx context.Context, name string, target store.Target) error {
	if target == store.TargetStopped {
		return h.updateConnector(ctx, name, func(u update, _ store.Connector) error {
			return u.write(store.CommitRecord(name, 0), store.TargetRecord(name, target))
		})
	}
	if _, err := h.Connector(ctx, name); err != nil {
		return err
	}
	return h.configLog.Append(ctx, store.TargetRecord(name, target))
}

// ResetTopics forgets which topics a connector has used.
func (h *Herder) ResetTopics(ctx context.Context, name string) error {
	if err := h.AwaitReadable(ctx); err != nil || !h.startup.Load().ready {
		return err
	}
	var records []store.Record
	for _, topic := range h.Topics(name) {
		records = append(records, store.TopicUse{Connector: name, Topic: topic}.Tombstone())
	}
	return h.statusLog.Append(ctx, records...)
}

// ChangeOffsets calls change while a connector is stopped and none of its tasks can commit (KIP-875).
func (h *Herder) ChangeOffsets(ctx context.Context, name string, change func(config map[string]string) error) error {
	if _, err := h.Connector(ctx, name); err != nil {
		return err
	}
	// Differs from Kafka, where the last commit of a task that is still stopping can undo the change.
	if _, err := h.awaitLeader(ctx, true); err != nil {
		return err
	}
	return h.updateConnector(ctx, name, func(u update, c store.Connector) error {
		if c.Target != store.TargetStopped || len(c.Tasks) > 0 {
			return Errorf(http.StatusBadRequest, "Connectors must be in the STOPPED state before their offsets can be modified. "+
				"This can be done for the specified connector by issuing a 'PUT' request to the '/connectors/%s/stop' endpoint", name)
		}
		config := WithBehaviour(c.Config, h.Behaviour(u.Snapshot, name))
		if h.Runtime.ExactlyOnce(config) {
			if err := h.fence(ctx, u, name); err != nil {
				return err
			}
		}
		return change(config)
	})
}
