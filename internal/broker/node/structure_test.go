// SPDX-License-Identifier: Apache-2.0

package node

import (
	"reflect"
	"testing"
)

func TestNodeHasAtMost25Fields(t *testing.T) {
	t.Parallel()
	node := reflect.TypeFor[Node]()
	if got := node.NumField(); got > 25 {
		t.Errorf("Node has %d fields, want at most 25: give the new state to the part that uses it", got)
	}
	for field := range node.Fields() {
		if field.Anonymous {
			t.Errorf("Node embeds %s, which hides its fields from the limit", field.Name)
		}
	}
}

func TestNoPartHoldsTheNode(t *testing.T) {
	t.Parallel()
	for field := range reflect.TypeFor[Node]().Fields() {
		part := field.Type
		if part.Kind() != reflect.Pointer || part.Elem().Kind() != reflect.Struct {
			continue
		}
		for inner := range part.Elem().Fields() {
			if inner.Type == reflect.TypeFor[*Node]() {
				t.Errorf("%s.%s is the whole Node, want only what the part needs", part.Elem(), inner.Name)
			}
		}
	}
}
