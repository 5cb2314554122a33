// SPDX-License-Identifier: Apache-2.0

// Package connect is the API that connectors, transforms and converters are written against.
//
// A [Plugin] describes one of them. Nothing registers itself: a worker is built with a list of plugins.
// Package tasktest runs a connector without a broker, and package connecttest runs it against one.
package connect

import "strings"

// Plugin is what a worker knows about a connector, transform, predicate or converter before it runs it.
type Plugin struct {
	Name     string  // such as "file-source"; accepted wherever a class name is
	Classes  []Class // Java classes that select this plugin
	Version  string  // empty: the worker's version
	Doc      string
	Settings []Setting // in the order of the reference page

	// Validate, if set, checks rules that span settings, once every setting is valid by itself. It does no I/O.
	// Return a [*SettingError], or several joined by errors.Join, to name the settings at fault.
	Validate func(Config) error

	// Defaults, if set, returns defaults that take the place of those in Settings, such as the ones of an earlier
	// [Behaviour]. It gets the properties as they were given, before validation.
	Defaults func(Config) Config

	// ChainDefaults, if set, returns a connector's defaults for its converters and transforms, such as [KeepNull]. The names
	// have no prefix. Each applies wherever a plugin has that setting and neither the connector nor the worker sets it.
	ChainDefaults func(Config) Config

	// Isolated, if set, reports whether tasks with this configuration use a driver that starts its own
	// goroutines. A panic there would end the process, so such tasks run in a child process by default.
	Isolated func(Config) bool

	// A plugin sets one of these. A converter may set both Converter and HeaderConverter.
	Source          func() Source
	Sink            func() Sink
	Transform       func(Config) (Transform, error)
	Predicate       func(Config) (Predicate, error)
	Converter       func(c Config, isKey bool) (Converter, error)
	HeaderConverter func(Config) (HeaderConverter, error)
}

// Class is the name of a Java class and, for a connector, that of its task, which Java workers read from the config topic.
type Class struct{ Connector, Task string }

// Always is a value for [Plugin.Isolated].
func Always(Config) bool { return true }

// Match reports whether name selects the plugin, and by which class. As in Kafka, a class may be named
// without its package, and then without the suffix for its kind: FileStreamSourceConnector, FileStreamSource.
func (p Plugin) Match(name string) (Class, bool) {
	name = strings.TrimSpace(name)
	for _, class := range p.Classes {
		simple := class.Connector[strings.LastIndexByte(class.Connector, '.')+1:]
		if name == class.Connector || name == simple || name+"Connector" == simple || name+"Converter" == simple {
			return class, true
		}
	}
	switch {
	case name != p.Name || name == "":
		return Class{}, false
	case len(p.Classes) > 0:
		return p.Classes[0], true
	}
	return Class{Connector: p.Name, Task: p.Name}, true
}

// Transform changes or drops records. A task calls it from one goroutine.
type Transform interface {
	// Apply may replace the fields of r. It must not modify the maps, slices and structs that they refer to.
	Apply(r *Record) (keep bool, err error)
}

// Predicate decides whether a transform applies to a record.
type Predicate interface{ Test(r *Record) bool }

// Converter translates keys or values to and from the bytes in a topic. A task calls it from one goroutine.
// The headers are serialised: their values are []byte or nil. The caller keeps the results.
type Converter interface {
	Decode(topic string, headers []Header, b []byte) (Data, error)
	Encode(topic string, headers *[]Header, d Data) ([]byte, error)
}

// HeaderConverter translates header values to and from bytes.
type HeaderConverter interface {
	DecodeHeader(topic, key string, b []byte) (Data, error)
	EncodeHeader(topic, key string, d Data) ([]byte, error)
}
