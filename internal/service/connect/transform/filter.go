// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"slices"

	"gregor/connect"
	"gregor/internal/base/javaregexp"
	"gregor/internal/service/connect/cache"
	"gregor/internal/service/connect/catalog"
)

func filter() []connect.Plugin {
	return onRecord("Filter", "Drops the records that its predicate selects, and without one all records.",
		func(connect.Config) (drop, error) { return drop{}, nil })
}

type drop struct{}

func (drop) Apply(*connect.Record) (bool, error) { return false, nil }

type condition func(*connect.Record) bool

func (c condition) Test(r *connect.Record) bool { return c(r) }

func predicates() []connect.Plugin {
	predicate := func(name, doc string, create func(connect.Config) (condition, error), settings ...connect.Setting) connect.Plugin {
		p := catalog.Plugin(kafkaPackage+"predicates."+name, doc, settings...)
		p.Predicate = func(c connect.Config) (connect.Predicate, error) { return create(c) }
		return p
	}
	return []connect.Plugin{
		predicate("HasHeaderKey", "Selects the records that have a header.", newHasHeaderKey, required("name", "The name of the header.")),
		predicate("RecordIsTombstone", "Selects the records whose value is null.", newRecordIsTombstone),
		predicate("TopicNameMatches", "Selects records by their topic.", newTopicNameMatches, required("pattern", "A Java regular expression that must match the whole topic.")),
	}
}

func newHasHeaderKey(c connect.Config) (condition, error) {
	name := c.String("name")
	return func(r *connect.Record) bool {
		return slices.ContainsFunc(r.Headers, func(h connect.Header) bool { return h.Key == name })
	}, nil
}

func newRecordIsTombstone(connect.Config) (condition, error) {
	return func(r *connect.Record) bool { return r.Value.Value == nil }, nil
}

func newTopicNameMatches(c connect.Config) (condition, error) {
	pattern, err := javaregexp.Compile(c.String("pattern"))
	if err != nil {
		return nil, connect.InvalidSetting("pattern", "%v", err)
	}
	var topics cache.Map[string, bool]
	return func(r *connect.Record) bool {
		matches, err := topics.Get(r.Topic, pattern.Match)
		// A match that times out counts as none.
		return err == nil && matches
	}, nil
}
