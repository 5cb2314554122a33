// SPDX-License-Identifier: Apache-2.0

package task

import (
	"testing"

	"gregor/connect"
)

func TestPropertiesThatReadInsideAField(t *testing.T) {
	for _, c := range []struct {
		config connect.Config
		want   string
	}{
		{connect.Config{"topics": "parent.orders", "fields.whitelist": "id,parent"}, ""},
		{connect.Config{"transforms.a.type": "ReplaceField$Value", "transforms.a.exclude": "parent"}, ""},
		{connect.Config{"transforms.a.type": "Cast$Value", "transforms.a.spec": "parent_id:int64"}, ""},
		{connect.Config{"transforms.a.type": "Flatten$Value"}, "transforms.a.type"},
		{connect.Config{"transforms.a.type": "ExtractField$Value", "transforms.a.field": "parent"}, "transforms.a.field"},
		{connect.Config{"predicates.a.expression": "value.parent.id > 1"}, "predicates.a.expression"},
		{connect.Config{"partition.field.name": "parent.id"}, "partition.field.name"},
	} {
		if got := propertyInside(c.config, "parent"); got != c.want {
			t.Errorf("%v: got %q, want %q", c.config, got, c.want)
		}
	}
}

func TestAUsersTransformMayReadInsideAnyField(t *testing.T) {
	for class, want := range map[string]string{"own": "transforms.a.type", "Cast$Value": ""} {
		c := connect.Config{"transforms": "a", "transforms.a.type": class}
		if got := usersStep(c, []connect.Plugin{{Name: "own"}}); got != want {
			t.Errorf("%s: got %q, want %q", class, got, want)
		}
	}
}
