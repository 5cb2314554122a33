// SPDX-License-Identifier: Apache-2.0

package search

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"time"

	"gregor/connect"
)

const (
	// recheckAfter is how long the parts of a mapping that verify does not compare are taken to be as they were.
	recheckAfter = time.Minute
	maxPrepared  = 10_000
)

// need is what an action needs of its index.
type need struct {
	index   string
	schema  *connect.Schema // nil if the mapping is left to the server
	topic   string
	offsets offsetUse
	keyed   bool // the action may replace or delete an earlier document
}

// indices creates indices and data streams, and completes their mappings.
type indices struct {
	client            *client
	task              connect.Task
	documents         documentFormat
	streams, existing bool

	since    time.Time // when the two maps were emptied
	targets  map[string]*target
	prepared map[need]bool
	warned   map[string]bool

	// emptyIndex identifies the index for whose deleted documents the task waits, and emptySince is when it first saw it empty.
	emptyIndex string
	emptySince time.Time
}

// prepareAll must succeed before each bulk request. Afterwards x.targets has the index of every need.
func (x *indices) prepareAll(ctx context.Context, needs []need) error {
	if time.Since(x.since) > recheckAfter || len(x.prepared) > maxPrepared {
		x.since = time.Now()
		x.targets = map[string]*target{}
		x.prepared = map[need]bool{}
	}
	if err := x.verify(ctx, needs); err != nil {
		return err
	}

	for _, n := range needs {
		if x.prepared[n] {
			continue
		}
		if err := x.prepare(ctx, n); err != nil {
			return err
		}
		x.prepared[n] = true
	}
	return nil
}

func (x *indices) forget(name string) {
	delete(x.targets, name)
	maps.DeleteFunc(x.prepared, func(n need, _ bool) bool { return n.index == name })
}

func (x *indices) prepare(ctx context.Context, n need) error {
	m := mapper{documents: x.documents}
	wanted := m.mappingOf(n.schema, 0)
	if !x.isReady(n, wanted) {
		if err := x.complete(ctx, n, wanted); err != nil {
			return err
		}
	}

	t := x.targets[n.index]
	if m.unconverted {
		x.warn(t, "Debezium's times and decimals are not indexed as dates and numbers; set "+debeziumSetting+"=true and write to a new index")
	}
	if n.keyed && t.indices > 1 {
		x.warn(t, "the alias "+n.index+" has several indices, but records replace and delete documents only in its write index")
	}
	return x.checkTypes(t, wanted)
}

// isReady reports whether what is known of an index shows that it needs no change, or takes none.
func (x *indices) isReady(n need, wanted *mapping) bool {
	t := x.targets[n.index]
	if t == nil {
		return false
	}

	ids, lacking, err := x.topicIDs(t, n)
	if err != nil || (lacking != "" && namesTopic(ids, n.topic)) {
		return false
	}
	return t.name == "" || t.readOnly || (lacking == "" && len(t.mapping.lacking(wanted)) == 0)
}

// complete reads the mapping again just before it changes it, because other tasks change it too.
func (x *indices) complete(ctx context.Context, n need, wanted *mapping) error {
	t, err := x.open(ctx, n.index)
	if err != nil {
		return err
	}
	if known := x.targets[n.index]; known != nil && !known.isSame(t) {
		x.forget(n.index)
	}

	meta, err := x.metaFor(ctx, t, n)
	if err != nil {
		return err
	}
	change := &mapping{Properties: t.mapping.lacking(wanted), Meta: meta}
	if t.name != "" && len(change.Properties)+len(change.Meta) > 0 {
		if err := x.changeMapping(ctx, t, change); err != nil {
			return err
		}
	}

	x.targets[n.index] = t
	return nil
}

// checkTypes fails where the index would refuse every document, so that errors.tolerance does not skip them all.
func (x *indices) checkTypes(t *target, wanted *mapping) error {
	for _, m := range t.mapping.misfits("", wanted) {
		text := fmt.Sprintf("the field %s has the type %s instead of %s", m.path, m.present, m.wanted)
		if m.refused {
			return connect.Permanent(fmt.Errorf("in %s, %s; write to a new index, or set %s=false", t.name, text, debeziumSetting))
		}
		x.warn(t, text+", so queries on it can be wrong; write to a new index")
	}
	return nil
}

// warn logs a message once for each index.
func (x *indices) warn(t *target, message string) {
	key := t.name + t.state.UUID + message
	if x.warned[key] {
		return
	}
	if x.warned == nil || len(x.warned) > maxPrepared {
		x.warned = map[string]bool{}
	}

	x.warned[key] = true
	x.task.Count("index_warnings", 1)
	x.task.Log().Warn(message, "index", t.name)
}

func (x *indices) changeMapping(ctx context.Context, t *target, change *mapping) error {
	body, err := json.Marshal(change)
	if err != nil {
		return err
	}
	err = x.client.call(ctx, request{method: http.MethodPut, path: "/" + t.name + "/_mapping", body: body}, nil)
	refused, _ := errors.AsType[*refusal](err)
	switch {
	case isRefusal(err, indexNotFound):
		return connect.Retriable(fmt.Errorf("%s was deleted while its mapping was being changed", t.name))
	case refused != nil && refused.Status == http.StatusForbidden && refused.Cause.Type != "cluster_block_exception":
		t.readOnly = true
		x.task.Log().Warn("the user may not change the mapping, so the server guesses the types of new fields, "+
			"and a topic that is created again is not noticed", "index", t.name, "error", err)
		return nil
	case refused != nil && refused.Status == http.StatusBadRequest && len(change.Properties) > 0:
		x.task.Log().Warn("the mapping of a schema was refused, so the server guesses the types of its new fields", "index", t.name, "error", err)
		if change.Meta == nil {
			return nil
		}
		return x.changeMapping(ctx, t, &mapping{Meta: change.Meta})
	case err != nil:
		return fmt.Errorf("changing the mapping of %s: %w", t.name, err)
	}

	if change.Meta != nil {
		t.mapping.Meta = change.Meta
	}
	return nil
}

// open describes a target, which it creates if it may.
func (x *indices) open(ctx context.Context, name string) (*target, error) {
	t, err := x.describe(ctx, name)
	if isRefusal(err, indexNotFound) {
		if err := x.create(ctx, name); err != nil {
			return nil, err
		}
		t, err = x.describe(ctx, name)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("looking up %s: %w", name, err)
	case t.isStream && !x.streams:
		return nil, connect.Permanent(fmt.Errorf("%s is a data stream; set data.stream.type, or %s=DATASTREAM", name, usageSetting))
	case !t.isStream && x.streams:
		return nil, connect.Permanent(fmt.Errorf("%s is an ordinary index and not a data stream; delete it, or choose another name", name))
	}
	return t, nil
}

// create sends no mapping, so that index templates come before the schema.
func (x *indices) create(ctx context.Context, name string) error {
	if x.existing {
		return connect.Permanent(fmt.Errorf("%s does not exist; create it, since %s is set", name, usageSetting))
	}
	path, advice := "/"+name, ""
	if x.streams {
		// The first write would create the data stream too, but without a template it would create an ordinary index.
		path, advice = "/_data_stream/"+name, ", which needs an index template with data_stream for its name"
	}
	err := x.client.call(ctx, request{method: http.MethodPut, path: path}, nil)
	if err == nil || isRefusal(err, "resource_already_exists_exception") { // Another task was faster.
		return nil
	}
	return fmt.Errorf("creating %s%s: %w", name, advice, err)
}
