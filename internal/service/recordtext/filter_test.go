// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestFilterTellsWhatItCouldNotRead(t *testing.T) {
	const byField = "value.total > 100"
	for _, c := range []struct {
		filter, value       string
		format              Format
		matches, unreadable bool
	}{
		{filter: byField, value: `{"total":500}`, matches: true},
		{filter: byField, value: `{"total":500}`, format: Hex, matches: true},
		{filter: byField, value: `{"total":500}`, format: Text, matches: true},
		{filter: byField, value: `{"total":5,"note":"NaN"}`},
		{filter: byField, value: `{}`},
		{filter: byField, value: `[1]`},
		{filter: byField, value: ``},
		{filter: byField, value: `{"total":500,"rate":NaN}`, unreadable: true},
		{filter: byField, value: `{"total":5,"rate":-Infinity}`, unreadable: true},
		{filter: byField, value: `{"total":abc}`, unreadable: true},
		{filter: byField, value: `{'total':500}`, unreadable: true},
		{filter: byField, value: `{"id":1,"tot`, unreadable: true},
		{filter: byField, value: "\x00\x00\x00\x00\x01\xe8\x07", unreadable: true},
		{filter: byField, value: "total 500", unreadable: true},
		{filter: "total", value: "total 500", matches: true},
		{filter: `value contains "500"`, value: "total 500", matches: true},
		{filter: `value == "6162"`, value: "ab", format: Hex, matches: true},
		{filter: "total", value: "no XML", format: XML, unreadable: true},
	} {
		f := filterOf(t, &Decoder{ValueFormat: c.format}, "", c.filter)
		if got := f.Match(&kgo.Record{Value: []byte(c.value)}); got != c.matches || f.Unreadable() != c.unreadable {
			t.Errorf("%+v: matches %t, unreadable %t", c, got, f.Unreadable())
		}
		if f.Match(&kgo.Record{}) || f.Unreadable() {
			t.Errorf("%+v: a tombstone after it matches or is unreadable", c)
		}
	}
}

func TestCutHeader(t *testing.T) {
	for text, want := range map[string]string{
		"region=eu": "region", "region:eu": "region", "app:region=eu": "app:region", "app:region = eu": "app:region ",
		"next=https://shop.example/x?a=b": "next", "https://shop.example/claims/id=1": "https://shop.example/claims/id",
		"callback: https://shop.example/x?a=b": "callback", "callback:https://shop.example/x?a=b": "callback",
		"authorization: Basic YQ==": "authorization", "content-type:text/plain;charset=utf-8": "content-type",
	} {
		if name, value, ok := CutHeader(text); !ok || name != want || value != text[len(want)+1:] {
			t.Errorf("%q: got %q and %q, want the name %q", text, name, value, want)
		}
	}
}
