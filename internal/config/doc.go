// SPDX-License-Identifier: Apache-2.0

// Package config defines all properties, and reads and checks their values.
//
// The tables in table_*.go hold each property's name, type, default, range, importance, how it can
// be changed at run time, whether Gregor uses it, and a description. Parsing, validation, `gregor
// config explain`, DescribeConfigs with its synonyms, the typed views (Broker, Topic, Group) that
// other packages read, and the reference pages under docs/reference all use these tables. No other
// package contains property names.
//
// The package reads only the files it is told to read. It does not depend on the protocol, the
// metadata image or the log: dynamic values are passed in as plain maps.
//
// Values of higher precedence override lower ones; from lowest to highest:
//
//	default < shipped (no file only) < file < GREGOR_* < --override     static
//	        < cluster default < this broker                             dynamic
//
// Invariants:
//   - A Settings and every view made from it are immutable; Live publishes
//     the current one through an atomic pointer.
//   - A setting of a feature that is not built is refused if it differs from its default. No
//     setting is silently ignored: those without a meaning here (thread pools, the JVM) are marked
//     in their entry.
//   - All lists are sorted by name.
//
// Concurrency: Settings and views are immutable. Live has one mutex that serialises changes and the
// calls of subscribers.
package config

//go:generate go run ../cli/gendocs configs ../../docs/reference
