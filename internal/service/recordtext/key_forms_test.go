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
		{Auto, "ann", `"\u0061nn"`, false},
	} {
		f, r := assert.Must(NewFilter(&Decoder{KeyFormat: c.format}, c.typed, "")), &kgo.Record{Key: []byte(c.stored)}
		forms, complete := f.KeyForms("")
		if !f.Match(r) || isListed(forms, c.stored) != c.found || f.FoundByForms(r) != c.found || (complete && !c.found) {
			t.Errorf("%+v: match %t, forms %q, complete %t, FoundByForms %t", c, f.Match(r), forms, complete, f.FoundByForms(r))
		}
	}
}

func TestNoKeyIsLookedUpUnderAMask(t *testing.T) {
	f := assert.Must(NewFilter(&Decoder{Mask: assert.Must(ParseMask("card"))}, `{"card":1}`, ""))
	forms, _ := f.KeyForms("")
	assert.Equal(t, "the forms", forms, nil)
}

func isListed(forms [][]byte, key string) bool {
	return slices.ContainsFunc(forms, func(form []byte) bool { return string(form) == key })
}

func TestCompleteFormsMissNoMatch(t *testing.T) {
	keys := []string{"42", " 42", "42\n", "\ufeff42", `"42"`, `"\u00342"`, "B", "\x00\x2a", "\x00\x00\x00\x2a", "002a", "002A", "13362"}
	for _, format := range []Format{Auto, Text, Hex, Integer} {
		for _, typed := range keys {
			f := assert.Must(NewFilter(&Decoder{KeyFormat: format}, typed, ""))
			f.TakeKeyLiterally("conditional")
			for _, topic := range []string{"conditional", "indexed"} {
				forms, complete := f.KeyForms(topic)
				assert.Equal(t, "complete", complete, topic == "conditional" || format == Text || format == Hex)
				isMissed := func(key string) bool {
					return f.Match(&kgo.Record{Topic: topic, Key: []byte(key)}) && !isListed(forms, key)
				}
				if complete && slices.ContainsFunc(keys, isMissed) {
					t.Errorf("%s, format %q: %q matches more than %q", topic, format, typed, forms)
				}
			}
		}
	}
}
