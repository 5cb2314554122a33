// SPDX-License-Identifier: Apache-2.0

package values

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"gregor/connect"
)

// ErrNotFinite refuses a schema that is not Finite.
var ErrNotFinite = errors.New("the schema is incomplete, contains itself or is too large")

// Scrub returns a name that Avro and Protobuf allow.
func Scrub(name string) string {
	name = strings.Map(func(r rune) rune {
		if ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z') || ('0' <= r && r <= '9') {
			return r
		}
		return '_'
	}, name)
	if name == "" || name[0] <= '9' {
		return "x" + name
	}
	return name
}

// Identifier returns the name if it is allowed, and else scrubs or refuses it.
func Identifier(name string, scrub bool) (string, error) {
	valid := Scrub(name)
	if valid != name && !scrub {
		return "", fmt.Errorf("the name %q must consist of letters, digits and _; rename it, or set scrub.invalid.names=true on the converter", name)
	}
	return valid, nil
}

// FullName is Identifier for each part of a name with dots.
func FullName(name string, scrub bool) (_ string, err error) {
	parts := strings.Split(name, ".")
	for i, part := range parts {
		if parts[i], err = Identifier(part, scrub); err != nil {
			return "", err
		}
	}
	return strings.Join(parts, "."), nil
}

// SplitName cuts a full name at its last dot.
func SplitName(name string) (namespace, simple string) {
	i := strings.LastIndexByte(name, '.')
	return name[:max(i, 0)], name[i+1:]
}

// Names is a set of names in use.
type Names map[string]bool

// Unique takes the name, or else the first free one of name2, name3 and so on.
func (taken Names) Unique(name string) string {
	free := name
	for n := 2; taken[free]; n++ {
		free = name + strconv.Itoa(n)
	}
	taken[free] = true
	return free
}

// SmallInt returns the kind that the annotation "connect.type" gives a 32-bit integer.
func SmallInt(annotation string) connect.Kind {
	switch annotation {
	case "int8":
		return connect.KindInt8
	case "int16":
		return connect.KindInt16
	}
	return connect.KindInt32
}
