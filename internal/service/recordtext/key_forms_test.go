// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

func TestKeyFormsFindWhatAScanFinds(t *testing.T) {
	for _, c := range []struct {
		format        Format
		typed, stored string
		found         bool
	}{
		{Auto, "ann", "ann", true},
		{Auto, "ann", `"ann"`, true},
		{Auto, "ö😀", `"\u00f6\ud83d\ude00"`, true},
		{Auto, "a&b", `"a\u0026b"`, true},
		{Auto, "a/b", `"a\/b"`, true},
		{Auto, "00FF", "\x00\xff", true},
		{Hex, "61", "a", true},
		{Text, "a", "a", true},
		{Integer, "-2", "\xff\xff\xff\xfe", true},
		{Auto, "42", "42\n", false},
		{CBOR, "1", "\x01", false},
	} {
		f, r := assert.Must(NewFilter(&Decoder{KeyFormat: c.format}, c.typed, "")), &kgo.Record{Key: []byte(c.stored)}
		listed := slices.ContainsFunc(f.KeyForms(), func(form []byte) bool { return string(form) == c.stored })
		if !f.Match(r) || listed != c.found || f.FoundByForms(r) != c.found {
			t.Errorf("%+v: match %t, forms %q, FoundByForms %t", c, f.Match(r), f.KeyForms(), f.FoundByForms(r))
		}
	}
}

func TestNoKeyIsLookedUpUnderAMask(t *testing.T) {
	f := assert.Must(NewFilter(&Decoder{Mask: assert.Must(ParseMask("card"))}, `{"card":1}`, ""))
	assert.Equal(t, "the forms", f.KeyForms(), nil)
}
