// SPDX-License-Identifier: Apache-2.0

// Package connect is the API for writing connectors, transforms and converters in Go.
//
// A [Plugin] describes one such component. Plugins do not register themselves: a worker is built
// with a list of plugins. Package tasktest tests a connector without a broker, and package
// connecttest tests a connector against a broker.
package connect

import "strings"

// Plugin describes a connector, transform, predicate or converter to a worker: its names, its
// settings and its constructor. Set one of the constructors Source, Sink, Transform, Predicate,
// Converter and HeaderConverter. Only a converter may set two: Converter and HeaderConverter.
type Plugin struct {
	// Name is the plugin's short name, such as "file-source". A configuration may use this name in
	// place of a class name.
	Name string
	// Classes lists the Java class names that also select this plugin.
	Classes []Class
	// Version is the version that the worker reports for the plugin. The default is the worker's
	// version.
	Version string
	// Doc describes the plugin for its users.
	Doc string
	// Settings defines the plugin's properties, in the order in which the reference page lists
	// them.
	Settings []Setting

	// Validate, if set, checks rules that span several settings, and must do no I/O. The function
	// is called only if every setting is valid by itself. Return a [*SettingError], or several
	// joined by errors.Join, to name the settings at fault.
	Validate func(Config) error

	// Defaults, if set, returns defaults that override [Setting.Default], such as the defaults of
	// an earlier [Behaviour]. The function gets the properties as the user gave them, before
	// validation.
	Defaults func(Config) Config

	// ChainDefaults, if set, returns a connector's defaults for its converters and transforms, such
	// as [KeepNull]. The property names have no prefix. A default applies to each converter or
	// transform that has the setting, unless the connector or the worker sets a value.
	ChainDefaults func(Config) Config

	// Isolated, if set, reports whether tasks with this configuration use a driver that starts its own
	// goroutines. A panic there would end the process, so such tasks run in a child process by default.
	Isolated func(Config) bool

	// Source creates the connector of a source plugin, which brings data into Kafka.
	Source func() Source
	// Sink creates the connector of a sink plugin, which takes data out of Kafka.
	Sink func() Sink
	// Transform creates the plugin's transform from its configuration.
	Transform func(Config) (Transform, error)
	// Predicate creates the plugin's predicate from its configuration.
	Predicate func(Config) (Predicate, error)
	// Converter creates the plugin's converter, for keys if isKey is true and otherwise for values.
	Converter func(c Config, isKey bool) (Converter, error)
	// HeaderConverter creates the plugin's converter for header values.
	HeaderConverter func(Config) (HeaderConverter, error)
}

// Class holds the Java class names of a plugin. Connector is the name of the plugin's class, even
// if the plugin is not a connector. Task is the name of a connector's task class, which Java
// workers read from the config topic.
type Class struct{ Connector, Task string }

// Always returns true for every configuration. Use Always as [Plugin.Isolated] if all tasks of a
// plugin should run in child processes by default.
func Always(Config) bool { return true }

// Match reports whether name selects the plugin, and returns the selected class. The name may be
// [Plugin.Name] or a class name. As in Kafka, a class name may omit its package, and then also the
// suffix Connector or Converter. For example, FileStreamSourceConnector and FileStreamSource select
// the same class.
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

// Transform changes or drops single records on their way between a connector and Kafka. A task
// calls its transforms from one goroutine.
type Transform interface {
	// Apply transforms r, and returns false to drop the record. Apply may replace the fields of r,
	// but must not modify the maps, slices and structs that the fields refer to.
	Apply(r *Record) (keep bool, err error)
}

// Predicate decides whether a transform applies to a record. The method Test reports whether the
// record matches the predicate.
type Predicate interface{ Test(r *Record) bool }

// Converter translates keys or values to and from the bytes in a topic. A task calls its converters
// from one goroutine.
type Converter interface {
	// Decode converts the bytes of a key or value in the topic to data. The values of the headers
	// are []byte or nil. The caller keeps the result, so the converter must not reuse the result's
	// memory.
	Decode(topic string, headers []Header, b []byte) (Data, error)
	// Encode converts a key or value to the bytes for the topic, and may add headers. The values of
	// the headers are []byte or nil. The caller keeps the result, so the converter must not reuse
	// the result's memory.
	Encode(topic string, headers *[]Header, d Data) ([]byte, error)
}

// HeaderConverter translates header values to and from bytes.
type HeaderConverter interface {
	// DecodeHeader converts the bytes of the header with the given key to data.
	DecodeHeader(topic, key string, b []byte) (Data, error)
	// EncodeHeader converts the data of the header with the given key to bytes.
	EncodeHeader(topic, key string, d Data) ([]byte, error)
}
