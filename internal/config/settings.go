// SPDX-License-Identifier: Apache-2.0

package config

import (
	"maps"
	"slices"
	"strings"
)

// Source says which layer a value came from, lowest precedence first.
type Source int8

const (
	FromDefault Source = iota
	FromShipped        // the single-node values used when no file is given
	FromFile
	FromEnvironment
	FromOverride
	FromClusterDefault // dynamic, for all brokers
	FromThisBroker     // dynamic, for this broker
)

func (s Source) String() string {
	return [...]string{"default", "single-node default", "file", "environment", "override", "dynamic, cluster", "dynamic, this broker"}[s]
}

// Kafka's numbers for the sources of a value, in DescribeConfigs.
const (
	SourceUnknown             int8 = 0
	SourceTopic               int8 = 1
	SourceDynamicBroker       int8 = 2
	SourceDynamicDefault      int8 = 3
	SourceStaticBroker        int8 = 4
	SourceDefault             int8 = 5
	SourceDynamicBrokerLogger int8 = 6
	SourceClientMetrics       int8 = 7
	SourceGroup               int8 = 8
)

// Wire is the number DescribeConfigs sends for the layer.
func (s Source) Wire() int8 {
	switch s {
	case FromThisBroker:
		return SourceDynamicBroker
	case FromClusterDefault:
		return SourceDynamicDefault
	case FromDefault:
		return SourceDefault
	default:
		return SourceStaticBroker
	}
}

// entry is one value of one layer. where is the file, the environment variable or the flag that set
// it.
type entry struct {
	value string
	where string
	// reference is the value as it was written, if providers have changed it.
	reference string
}

// Settings is the raw, layered configuration of one broker. It is immutable;
// With* return changed copies.
type Settings struct {
	layers [FromThisBroker + 1]map[string]entry
	// unused has the stored dynamic values that are ignored, by layer.
	unused   [FromThisBroker + 1]map[string]ignoredValue
	hostname string
	file     string // from which the layer FromFile was read; "": none
	jaasFile string // from which logins were read; "": none
	warnings []string
	// settled is set once Load has checked everything; the typed view is
	// made then and kept.
	broker *Broker
	// homes has the directories that the view names in the place of others; see Live.Relocate.
	homes map[string]string
	// providers are those of config.providers, by name.
	providers map[string]provider
	// check may refuse changes; see Live.CheckChanges. It may be nil.
	check func(next *Broker) error
}

// Warnings are messages for the operator that Load has collected: unknown names, settings without
// effect.
func (s *Settings) Warnings() []string { return s.warnings }

// raw returns the value of a name, without its synonyms: that of the highest layer that has one,
// else the table's default. ok is false for null.
func (s *Settings) raw(name string) (e entry, src Source, ok bool) {
	for src := FromThisBroker; src > FromDefault; src-- {
		if e, found := s.layers[src][name]; found {
			return e, src, true
		}
	}
	p := Brokers.Lookup(name)
	if p == nil || p.Null {
		return entry{}, FromDefault, false
	}
	return entry{value: s.defaultOf(p)}, FromDefault, true
}

// Written returns the value of a name in a file, the environment or a flag, and where it was set;
// ok is false if none of them has it.
func (s *Settings) Written(name string) (value, where string, ok bool) {
	for src := FromClusterDefault - 1; src > FromShipped; src-- {
		if e, found := s.layers[src][name]; found {
			return e.value, e.where, true
		}
	}
	return "", "", false
}

// set tells whether a name has a value other than its default.
func (s *Settings) set(name string) bool {
	_, src, ok := s.raw(name)
	return ok && src > FromDefault
}

// value parses the value of a known name; nil if it is null. Values were checked when they were
// read, so an error here would be a bug, and returns the default.
func (s *Settings) value(name string) any {
	e, _, ok := s.raw(name)
	if !ok {
		return nil
	}
	p := Brokers.Lookup(name)
	v, err := p.Parse(e.value)
	if err != nil {
		v, _ = p.Parse(p.Default)
	}
	return v
}

// check parses a value, and refuses it if its feature is not built.
func (p *Property) check(raw string) error {
	if _, err := p.Parse(raw); err != nil {
		return err
	}
	if p.Standing != NotBuilt || strings.TrimSpace(raw) == "" {
		return nil
	}
	if !p.Null && p.Canonical(raw) == p.Canonical(p.Default) {
		return nil
	}
	why := "this feature is not built yet; remove the setting"
	if !p.Null {
		why += " or leave it at its default, " + p.Default
	}
	return p.wrong(raw, why)
}

// DescribedSynonym is another place where the described value is or could be set.
type DescribedSynonym struct {
	Name   string
	Value  string
	Null   bool
	Source int8
}

// Described is one value as DescribeConfigs returns it.
type Described struct {
	Name      string
	Value     string
	Null      bool
	Source    int8
	ReadOnly  bool
	Sensitive bool
	Type      Type
	Doc       string
	Synonyms  []DescribedSynonym // by precedence
}

// synonyms lists every place that sets a value for any of names, by layer and within a layer by
// name, beginning with the first that has want.
func (s *Settings) synonyms(want string, names []string, sensitive bool) []DescribedSynonym {
	var found []DescribedSynonym
	add := func(name, value string, source int8) {
		d := DescribedSynonym{Name: name, Value: value, Source: source}
		if sensitive {
			d.Value, d.Null = "", true
		}
		found = append(found, d)
	}
	for _, dynamic := range []Source{FromThisBroker, FromClusterDefault} {
		for _, name := range names {
			if v, ok := s.stored(dynamic, name); ok {
				add(name, v, dynamic.Wire())
			}
		}
	}
	for _, name := range names {
		for src := FromOverride; src > FromDefault; src-- {
			if e, ok := s.layers[src][name]; ok {
				add(name, e.value, SourceStaticBroker)
				break // only one static value is reported for each name
			}
		}
	}
	for _, name := range names {
		if p := Brokers.Lookup(name); p != nil && !p.Null {
			add(name, p.Canonical(s.defaultOf(p)), SourceDefault)
		}
	}
	for i := range found {
		if found[i].Name == want {
			return found[i:]
		}
	}
	return nil
}

// DescribeBroker answers DescribeConfigs for this broker with all properties. A stored value that
// is ignored is listed as a synonym before the one in use: tools delete only values that are
// listed.
func (s *Settings) DescribeBroker() []Described {
	names := slices.DeleteFunc(Brokers.Names(), func(n string) bool {
		p := Brokers.Lookup(n)
		return (p.Listing != Always || p.Undefined) && !s.set(n)
	})
	for src := FromShipped; src <= FromThisBroker; src++ {
		for name := range s.layers[src] {
			if Brokers.Lookup(name) == nil {
				names = append(names, name)
			}
		}
		for name := range s.unused[src] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	out := make([]Described, 0, len(names))
	for _, name := range names {
		out = append(out, s.describe(name))
	}
	return out
}

// DescribeClusterDefault answers DescribeConfigs for the broker resource with an empty name: only
// the dynamic defaults.
func (s *Settings) DescribeClusterDefault() []Described {
	var out []Described
	names := slices.Concat(slices.Collect(maps.Keys(s.layers[FromClusterDefault])), slices.Collect(maps.Keys(s.unused[FromClusterDefault])))
	slices.Sort(names)
	for _, name := range names {
		d := s.describe(name)
		d.Value, _ = s.stored(FromClusterDefault, name)
		d.Null = d.Sensitive
		d.Source = SourceDynamicDefault
		d.Synonyms = slices.DeleteFunc(d.Synonyms, func(x DescribedSynonym) bool { return x.Source != SourceDynamicDefault })
		if d.Sensitive {
			d.Value = ""
		}
		out = append(out, d)
	}
	return out
}

func (s *Settings) describe(name string) Described {
	d := Described{Name: name, ReadOnly: true}
	base := name
	if property, ok := listenerOverride(name); ok {
		base = property
	}
	e, _, ok := s.raw(name)
	d.Null = !ok
	if p := Brokers.Lookup(base); p != nil {
		d.Type = p.Type
		d.Doc = p.Doc
		d.Sensitive = p.Sensitive() || p.Undefined
		d.ReadOnly = p.Mode == ReadOnly
		if ok {
			d.Value = p.Canonical(e.value)
		}
	} else {
		d.Sensitive = true // Kafka hides the values of unknown names
	}
	if d.Sensitive {
		d.Value, d.Null = "", true
	}
	d.Synonyms = s.synonyms(name, brokerSynonyms(name), d.Sensitive)
	d.Source = SourceDefault
	if len(d.Synonyms) > 0 {
		d.Source = d.Synonyms[0].Source
	}
	return d
}

// Explained is one line of `gregor config explain`.
type Explained struct {
	Name     string
	Value    string
	Set      bool // false: null
	Source   Source
	Where    string // the file, variable or flag
	Note     string // the synonym that sets it, "no effect", …
	Default  string
	Property *Property // nil for names outside the table
}

// Explain lists every value in force and where it came from.
func (s *Settings) Explain() []Explained {
	var out []Explained
	for i := range brokerTable {
		p := &brokerTable[i]
		if p.Listing != Always && !s.set(p.Name) {
			continue
		}
		e, src, ok := s.raw(p.Name)
		x := Explained{Name: p.Name, Set: ok, Source: src, Where: e.where, Default: s.defaultOf(p), Property: p}
		if ok {
			x.Value = p.Shown(e.value)
		}
		switch {
		case !ok || src == FromDefault:
			for _, other := range brokerSynonyms(p.Name) {
				if other != p.Name && s.set(other) {
					x.Note = "decided by " + other
					break
				}
			}
		case p.Standing == NoEffect:
			x.Note = "no effect in Gregor"
		}
		out = append(out, x)
	}
	return out
}
