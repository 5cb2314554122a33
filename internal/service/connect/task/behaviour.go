// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/connect"
	"gregor/internal/base/release"
	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/service/connect/behaviour"
	"gregor/internal/service/connect/offsets"
	"gregor/internal/service/connect/position"
	"gregor/internal/service/connect/store"
)

// This file finds the version of behaviour of a connector that is not stored, and names none.
//
// A connector without offsets is new. But a new connector has offsets at its second start, like one
// that ran without a version. So a standalone worker records the version before it plans any task.
// That record also counts without offsets, which can expire, and which some sources never store.
// A source's record is in the store of its positions. A sink's record is in the metadata of its
// group's offsets, because the worker's files may vanish with their container. It is in the worker's
// file too, because a tool that resets the offsets erases their metadata.
//
// A distributed worker stores the version with the connector, but the offsets outlast a deletion. So its
// leader also records the versions from 0.12 on, in the worker's offsets topic. Offsets without a record are older.

// behaviourPrefix precedes the connector's name in the key of the record, and the version in a group's metadata.
const behaviourPrefix = "gregor-behaviour:"

// laterBehaviourPrefix precedes store.RecordedBehaviour.Later in a group's metadata.
const laterBehaviourPrefix = "gregor-behaviour.v2:"

// offsetsTimeout bounds one attempt to read a connector's offsets before its start.
const offsetsTimeout = 30 * time.Second

// BehaviourOfFile returns the version of behaviour of a connector that comes from a file. It waits
// for brokers that do not answer, as the connector's tasks would.
func (rt *Runtime) BehaviourOfFile(ctx context.Context, properties connect.Config) (b connect.Behaviour, _ error) {
	if properties.Has(connect.BehaviourProperty) || !rt.accepts(properties) { // The caller's validation names the faults.
		return properties.Behaviour(), nil
	}

	name := properties.String("name")
	mayWait := func(err error) bool {
		if !isWorthWaitingFor(err) || ctx.Err() != nil {
			return false
		}
		rt.options.Log.Warn("cannot read the connector's offsets yet; trying again", "connector", name, "error", err)
		return true
	}
	err := wait.Retry(ctx, wait.Backoff{First: time.Second, Longest: offsetsTimeout}, mayWait, func() error {
		limited, cancel := context.WithTimeout(ctx, offsetsTimeout)
		defer cancel()
		return rt.withConnector(limited, name, properties, func(ctx context.Context, c *configured) (err error) {
			b, err = c.findBehaviour(ctx)
			return err
		})
	})
	if err != nil {
		return b, fmt.Errorf("reading the connector's offsets, which show whether it is new: %w", err)
	}
	return b, nil
}

// BehaviourOfCreated returns the version of behaviour of a connector that a request creates. One that has
// run under its name before 0.12 gets the version that those releases have given to every such connector.
func (rt *Runtime) BehaviourOfCreated(ctx context.Context, properties connect.Config) (b connect.Behaviour, _ error) {
	if properties.Has(connect.BehaviourProperty) {
		return properties.Behaviour(), nil
	}

	ctx, cancel := context.WithTimeout(ctx, offsetsTimeout/2) // The request's sender is waiting.
	defer cancel()
	err := rt.withConnector(ctx, properties.String("name"), properties, func(ctx context.Context, c *configured) (err error) {
		b, err = c.findBehaviour(ctx)
		return err
	})
	switch {
	case err == nil:
		return max(b, release.Behaviour04), nil
	case isWorthWaitingFor(err) || ctx.Err() != nil:
		return b, fmt.Errorf("cannot read the connector's offsets, which show whether it is new: %w. Try again, or set %s",
			err, connect.BehaviourProperty)
	}
	return connect.LatestBehaviour(), nil // It cannot have run with a login that is refused, and may get its permissions later.
}

// RecordBehaviour precedes a distributed worker's storing of a connector with the version b.
func (rt *Runtime) RecordBehaviour(ctx context.Context, connector string, b connect.Behaviour) error {
	if rt.options.Standalone {
		return nil
	}

	stored, err := rt.workerStore()
	if err != nil {
		return err
	}
	recorded, err := readBehaviour(ctx, stored, connector)
	if err != nil || recorded == b || max(recorded, b) < release.Behaviour012 {
		return err
	}
	return writeBehaviour(ctx, stored, connector, b)
}

// isWorthWaitingFor is true for a broker that is unreachable or not ready, and for a file whose last worker is still stopping.
func isWorthWaitingFor(err error) bool {
	return kerr.IsRetriable(err) || errors.As(err, new(*net.OpError)) || errors.Is(err, io.EOF) ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, vfs.ErrLocked)
}

func (rt *Runtime) accepts(properties connect.Config) bool {
	v, err := rt.Validate(properties)
	return err == nil && len(v.Errors()) == 0
}

func (c *configured) findBehaviour(ctx context.Context) (connect.Behaviour, error) {
	stored, err := c.behaviourStore(ctx)
	if err != nil {
		return connect.Unversioned, err
	}
	recorded, err := readBehaviour(ctx, stored, c.name())
	if err != nil || recorded != connect.Unversioned {
		return recorded, err
	}

	// These are the positions of a source. For a sink they are the topics that it has seen, which outlast its group's offsets.
	entries, err := stored.Read(ctx, c.name())
	switch {
	case err != nil || len(entries) > 0:
		return connect.Unversioned, err
	case c.isSink():
		return c.behaviourOfGroup(ctx)
	}
	return connect.LatestBehaviour(), nil
}

// behaviourOfGroup logs in as the sink's consumer, which may read the group's offsets.
func (c *configured) behaviourOfGroup(ctx context.Context) (connect.Behaviour, error) {
	consumer := c.clientConfig(roleConsumer, "connector-offsets-"+c.name())
	cl, err := consumer.withoutRole().open(ctx)
	if err != nil {
		return connect.Unversioned, err
	}
	committed, err := fetchOffsets(ctx, cl, strings.TrimSpace(consumer.properties["group.id"]))
	if len(committed.Sorted()) == 0 {
		return connect.LatestBehaviour(), err
	}

	for _, offset := range committed.Sorted() {
		for _, prefix := range []string{laterBehaviourPrefix, behaviourPrefix} {
			if _, rest, isNoted := strings.Cut(offset.Metadata, prefix); isNoted {
				label, _, _ := strings.Cut(rest, ",")
				return behaviour.OfLabel(label), err
			}
		}
	}
	return connect.Unversioned, err
}

func (c *configured) behaviourStore(ctx context.Context) (offsets.Store, error) {
	switch {
	case !c.isSink():
		return c.offsetStore(ctx)
	case c.rt.options.Standalone:
		return c.rt.seenTopics(), nil
	}
	return c.rt.workerStore()
}

func readBehaviour(ctx context.Context, stored offsets.Store, connector string) (connect.Behaviour, error) {
	entries, err := stored.Read(ctx, behaviourPrefix+connector)
	if err != nil || len(entries) == 0 {
		return connect.Unversioned, err
	}

	var r store.RecordedBehaviour
	if err := json.Unmarshal(entries[len(entries)-1].Value, &r); err != nil {
		return connect.Unversioned, fmt.Errorf("the stored entry of %s%s: %w", behaviourPrefix, connector, err)
	}
	return behaviour.OfLabel(r.Label()), nil
}

// recordBehaviour also records a version that the file names, so that the file can do without that line afterwards.
func (a *attempt) recordBehaviour(ctx context.Context) error {
	b := a.config.Behaviour()
	if !a.rt.options.Standalone || a.rt.options.Preview != nil || b == connect.Unversioned {
		return nil
	}

	err := a.updateBehaviour(ctx, b)
	if err != nil && a.isSink() { // A sink runs with read-only files too, since its group has the version.
		a.log.Debug("cannot record the version of behaviour in a file", "error", err)
		return nil
	}
	return err
}

func (c *configured) updateBehaviour(ctx context.Context, b connect.Behaviour) error {
	ctx, cancel := context.WithTimeout(ctx, offsetsTimeout)
	defer cancel()
	stored, err := c.behaviourStore(ctx)
	if err != nil {
		return err
	}
	if recorded, err := readBehaviour(ctx, stored, c.name()); err != nil || recorded == b {
		return err
	}
	return writeBehaviour(ctx, stored, c.name(), b)
}

func writeBehaviour(ctx context.Context, stored offsets.Store, connector string, b connect.Behaviour) error {
	key, err := position.EncodeKey(behaviourPrefix+connector, map[string]any{})
	if err != nil {
		return err
	}
	value, _ := json.Marshal(store.RecordBehaviour(b.String())) // A string always has a JSON form.
	return stored.Write(ctx, []offsets.Entry{{Key: key, Value: value}})
}

// behaviourNote returns the version as a sink's commits have it, or "".
func (c *configured) behaviourNote() string {
	r := store.RecordBehaviour(c.config.Behaviour().String())
	switch {
	case r.Later != "":
		return laterBehaviourPrefix + r.Later + "," + behaviourPrefix + r.Earlier
	case r.Earlier != "" && c.rt.options.Standalone:
		return behaviourPrefix + r.Earlier
	}
	return ""
}

// Disregarded returns the properties that a connector and its converters run without, because of its version of behaviour.
func (rt *Runtime) Disregarded(properties connect.Config) []string {
	c, _ := rt.configure(properties) // Other faults of the configuration do not change the answer.
	return c.disregarded()
}

func (c *configured) disregarded() []string {
	all := slices.Clone(c.without)
	for _, converter := range []string{"key.converter", "value.converter", "header.converter"} {
		class, settings := c.rt.converterConfig(c.config, converter)
		p, _, _ := c.rt.plugin(class)
		_, without := behaviour.Adapt(p, settings)
		for _, name := range without {
			all = append(all, converter+"."+name)
		}
	}
	slices.Sort(all)
	return all
}
