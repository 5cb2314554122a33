// SPDX-License-Identifier: Apache-2.0

package column

import (
	"fmt"
	"testing"
)

func TestExactValues(t *testing.T) {
	for _, c := range []struct {
		of         Type
		text, want string
	}{
		{Type{Name: "int4"}, "1", "int32 1 "},
		{Type{Name: "text"}, "a", "string a "},
		{Type{Name: "numeric", Modifier: -1}, "NaN", "string NaN numeric"},
		{Type{Name: "interval"}, "1 mon", "string 1 mon interval"},
		{Type{Name: "varbit"}, "001", "string 001 varbit"},
		{Type{Element: &Type{Name: "int4"}}, "{{1},{2}}", "string {{1},{2}} int4[]"},
		{Type{Declared: "pair"}, "(1,a)", "string (1,a) "},
	} {
		codec, _ := Options{Exact: true}.New(Column{Type: c.of, NotNull: true, Default: "'1'"})
		value, err := codec.Decode(c.text)
		if got := fmt.Sprintf("%T %[1]v %s", value, codec.Schema.Params[TypeParam]); got != c.want {
			t.Errorf("%s gives %q and %v, want %q", c.text, got, err, c.want)
		}
		if !codec.Schema.Optional || codec.Schema.Default != nil {
			t.Errorf("%s has the schema %+v, want an optional one without a default", c.text, codec.Schema)
		}
	}
}
