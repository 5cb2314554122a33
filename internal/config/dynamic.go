// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ignoredValue is a stored dynamic value that is not used, with the reason.
type ignoredValue struct {
	value string
	why   error
}

// A notDynamicError names a setting that cannot be stored in the cluster, or not for all brokers.
// Its text is Kafka's, which tools and tests look for.
type notDynamicError struct{ head, name string }

func (e *notDynamicError) Error() string { return e.head + "[" + e.name + "]" }

const (
	notDynamic = "Cannot update these configs dynamically: "
	notForAll  = "Cannot update these configs at default cluster level, broker id must be specified: "
	notAlone   = "These security configs can be dynamically updated only per-listener using the listener prefix: "
)

// dynamicListener has the properties that can be changed for one listener.
var dynamicListener = []string{"max.connections", "max.connection.creation.rate", "num.network.threads"}

// reauthProperty is the lifetime of a SASL session.
const reauthProperty = "connections.max.reauth.ms"

// dynamicStores have the properties of key stores and trust stores, which can be changed only for
// one listener.
var dynamicStores = []string{
	"ssl.key.password", "ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.location", "ssl.keystore.password",
	"ssl.keystore.type", "ssl.truststore.certificates", "ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type",
}

// unfit says why a dynamic value cannot count, whatever else is set: for one
// broker (own) or for all. Names that are not known fit, as in Kafka, which
// stores them for plug-ins.
func unfit(name, value string, own bool) error {
	base, forListener := listenerOverride(name)
	if !forListener {
		base = name
	}
	p := Brokers.Lookup(base)
	switch {
	case p == nil:
		return nil
	case forListener && base == reauthProperty: // As in Kafka, it is dynamic for a listener, although not for the whole broker.
		if !own {
			return &notDynamicError{notForAll, name}
		}
	case p.Mode == ReadOnly, forListener && p.Mode == ClusterWide && !slices.Contains(dynamicListener, base):
		return &notDynamicError{notDynamic, name}
	case !forListener && slices.Contains(dynamicStores, name):
		return &notDynamicError{notAlone, name}
	case !own && p.Mode == PerBroker:
		return &notDynamicError{notForAll, name}
	}
	return p.checkAs(name, value)
}

// repeated says why a list cannot be stored: it names an item twice. One that is
// stored already counts, without the repetition.
func repeated(name, value string) error {
	base, forListener := listenerOverride(name)
	if !forListener {
		base = name
	}
	if p := Brokers.Lookup(base); p == nil || p.Type != List || base == "config.providers" || !repeats(value) {
		return nil
	}
	return fmt.Errorf("Configuration '%s' values must not be duplicated.", name)
}

// dynamicValue is one stored setting and the layer it belongs to.
type dynamicValue struct {
	src  Source
	name string
	entry
}

// WithDynamic returns a copy with other dynamic values. Invalid values are ignored and reported: a
// stored value must not keep a broker from starting.
func (s *Settings) WithDynamic(clusterDefault, thisBroker map[string]string) (*Settings, []error) {
	static := *s
	static.layers[FromClusterDefault], static.layers[FromThisBroker] = nil, nil
	var fit []dynamicValue
	var problems []error
	out := [len(s.unused)]map[string]ignoredValue{FromClusterDefault: {}, FromThisBroker: {}}
	leave := func(v dynamicValue, why error) {
		out[v.src][v.name] = ignoredValue{v.written(), why}
		problems = append(problems, fmt.Errorf("%s, %s: %w", v.where, v.name, why))
	}
	take := func(src Source, values map[string]string, where string) {
		for _, name := range slices.Sorted(maps.Keys(values)) {
			v := dynamicValue{src, name, entry{value: values[name], where: where}}
			err := unfit(name, v.value, src == FromThisBroker)
			// Differs from Kafka: only passwords are resolved, and only by the providers of the static
			// settings. Else who may change settings could read the broker's files from their values.
			if err == nil && isPassword(name) {
				v.entry, err = v.resolve(s.providers)
			}
			if err != nil {
				leave(v, err)
				continue
			}
			fit = append(fit, v)
		}
	}
	take(FromClusterDefault, clusterDefault, "cluster default")
	take(FromThisBroker, thisBroker, "this broker")
	next, err := static.with(fit)
	if err != nil {
		next = static.withSome(fit, leave)
	}
	next.unused = out
	return next, problems
}

// with adds dynamic values, all or none.
func (s *Settings) with(values []dynamicValue) (*Settings, error) {
	next := *s
	next.layers[FromClusterDefault] = map[string]entry{}
	next.layers[FromThisBroker] = map[string]entry{}
	for _, v := range values {
		next.layers[v.src][v.name] = v.entry
	}
	view, err := next.view()
	if err != nil {
		return nil, err
	}
	if err := errors.Join(s.newlyRefusedByKafka(&next)...); err != nil {
		return nil, err
	}
	next.broker = next.relocated(view)
	return &next, nil
}

// withSome adds, one by one, the values that are valid together, and ignores the rest. It repeats
// this until none is added, since one value may depend on another.
func (s *Settings) withSome(values []dynamicValue, leave func(dynamicValue, error)) *Settings {
	// Names that Gregor does not read are valid with everything, and there may be many.
	known := func(v dynamicValue) bool {
		_, forListener := listenerOverride(v.name)
		return forListener || Brokers.Lookup(v.name) != nil
	}
	taken := slices.DeleteFunc(slices.Clone(values), known)
	values = slices.DeleteFunc(values, func(v dynamicValue) bool { return !known(v) })
	best, err := s.with(taken)
	if err != nil {
		return s // the file was checked when it was read
	}
	for {
		var rest []dynamicValue
		var reasons []error
		for _, v := range values {
			next, err := s.with(append(taken[:len(taken):len(taken)], v))
			if err != nil {
				rest = append(rest, v)
				reasons = append(reasons, err)
				continue
			}
			best = next
			taken = append(taken, v)
		}
		if len(rest) == 0 || len(rest) == len(values) {
			for i, v := range rest {
				leave(v, reasons[i])
			}
			return best
		}
		values = rest
	}
}

// stored returns the dynamic value of a layer, also if it is ignored.
func (s *Settings) stored(src Source, name string) (value string, ok bool) {
	if e, ok := s.layers[src][name]; ok {
		return e.written(), true
	}
	u, ok := s.unused[src][name]
	return u.value, ok
}

// stores tells whether a dynamic layer holds exactly these values, and none that a provider may now
// resolve differently.
func (s *Settings) stores(src Source, values map[string]string) bool {
	if len(s.layers[src])+len(s.unused[src]) != len(values) {
		return false
	}
	for name, v := range values {
		if had, ok := s.stored(src, name); !ok || had != v || (isPassword(name) && reference().MatchString(v)) {
			return false
		}
	}
	return true
}

// ValidateDynamic checks the dynamic configs of one broker (own) or of all, as far as this is
// possible without the broker's file. Values that are stored already and do not change may be
// invalid: they are ignored.
func ValidateDynamic(all, old map[string]string, own bool) error {
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if was, had := old[name]; had && was == all[name] {
			continue
		}
		if err := cmp.Or(checkNotHidden(name, all[name]), unfit(name, all[name], own), repeated(name, all[name])); err != nil {
			problems = append(problems, err)
		}
	}
	return invalid(gathered(problems))
}

// ValidateBroker checks dynamic broker configs as they would stand after a
// change: this broker's own (own) or those of all. It is to be asked where the
// broker is, because only that knows its file. What does not count now may
// stay; the change must not make more of it.
func (s *Settings) ValidateBroker(values map[string]string, own bool) error {
	clusterDefault, thisBroker := s.allStored(FromClusterDefault), values
	if !own {
		clusterDefault = values
		thisBroker = s.allStored(FromThisBroker)
	}
	next, _ := s.WithDynamic(clusterDefault, thisBroker)
	var problems []error
	src := FromClusterDefault
	if own {
		src = FromThisBroker
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if was, had := s.stored(src, name); had && was == values[name] {
			continue
		}
		if err := repeated(name, values[name]); err != nil {
			problems = append(problems, err)
		}
	}
	for _, src := range []Source{FromClusterDefault, FromThisBroker} {
		for _, name := range slices.Sorted(maps.Keys(next.unused[src])) {
			u := next.unused[src][name]
			if before, had := s.unused[src][name]; !had || before.value != u.value {
				problems = append(problems, u.why)
			}
		}
	}
	if len(problems) == 0 {
		if err := s.reconfigurable(next.broker); err != nil {
			problems = append(problems, err)
		}
	}
	return invalid(gathered(problems))
}

func (s *Settings) allStored(src Source) map[string]string {
	out := map[string]string{}
	for name, e := range s.layers[src] {
		out[name] = e.written()
	}
	for name, u := range s.unused[src] {
		out[name] = u.value
	}
	return out
}

// gathered lists the settings that are refused for the same reason together, before other problems.
func gathered(problems []error) []error {
	names := map[string][]string{}
	var rest []error
	for _, err := range problems {
		var n *notDynamicError
		if errors.As(err, &n) {
			names[n.head] = append(names[n.head], n.name)
			continue
		}
		rest = append(rest, err)
	}
	var out []error
	for _, head := range []string{notDynamic, notAlone, notForAll} {
		if len(names[head]) > 0 {
			out = append(out, &notDynamicError{head, strings.Join(names[head], ", ")})
		}
	}
	return append(out, rest...)
}

// reconfigurable refuses changes that a running node cannot apply: listeners can be added and
// removed, unless they are advertised, but not moved.
// Differs from Kafka: the number of threads may change by any factor at once, since there are no
// thread pools to resize.
func (s *Settings) reconfigurable(next *Broker) error {
	named := map[string]Listener{}
	for _, l := range next.Listeners {
		named[l.Name] = l
	}
	for _, old := range s.broker.Listeners {
		if l, ok := named[old.Name]; ok && l.Endpoint != old.Endpoint {
			return fmt.Errorf("listener %s cannot move while the broker runs: it is at %s", old.Name, old.Endpoint)
		}
	}
	for _, e := range s.broker.Advertised {
		if _, ok := named[e.Name]; !ok {
			return fmt.Errorf("advertised listener %s must stay in listeners while the broker runs", e.Name)
		}
	}
	// The metadata may already have such a lag, which stays in force.
	if err := next.checkDefaultCopyLag(); err != nil && s.broker.checkDefaultCopyLag() == nil {
		return err
	}
	if s.check != nil {
		return s.check(next)
	}
	return nil
}
