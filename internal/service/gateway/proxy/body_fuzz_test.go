// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"encoding/json"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"
)

// FuzzRecordBody checks that an accepted record is what encoding/json reads, and that no skipped member leaves a tombstone.
func FuzzRecordBody(f *testing.F) {
	f.Add(`{"key":"a","value":{"n":1},"partition":0,"topic":"t","extra":1}`)
	f.Add(`{"key":null,"payload":1}`)
	f.Add(`{"":1,"payload":1}`) // The empty name must not hide the others.
	f.Add(`{"partition_id":1,"headers":[{"name":"a","value":"YQ==","x":1}],"value":{"type":"JSON","data":[1],"schema_id":2},` +
		`"timestamp":"2026-12-26T15:04:05Z"}`)

	c := &call{r: &http.Request{URL: &url.URL{Path: "/v3/"}}}
	f.Fuzz(func(t *testing.T, text string) {
		checkBody[recordV3](t, c, text)
		if r, ok := checkBody[recordV2](t, c, text); ok && r.Value == nil {
			var members map[string]json.RawMessage
			_ = json.Unmarshal([]byte(text), &members) // It is an object or null.
			for name, value := range members {
				alone, _ := json.Marshal(map[string]json.RawMessage{name: value})
				d := json.NewDecoder(strings.NewReader(string(alone)))
				d.DisallowUnknownFields()
				if !isNull(value) && d.Decode(new(recordV2)) != nil {
					t.Fatalf("%s is a tombstone; want a refusal of %q", text, name)
				}
			}
		}
	})
}

func checkBody[T any](t *testing.T, c *call, text string) (got T, accepted bool) {
	if c.decodeBody([]byte(text), &got) != nil {
		return got, false
	}

	var want T
	err := json.NewDecoder(strings.NewReader(text)).Decode(&want)
	if err != nil || !utf8.ValidString(text) || !reflect.DeepEqual(got, want) {
		t.Fatalf("%q is %+v; want %+v, %v", text, got, want, err)
	}
	return got, true
}
