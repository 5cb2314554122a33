// SPDX-License-Identifier: Apache-2.0

package schema

import "testing"

func TestWiderJSONLosesOnlyExtraFields(t *testing.T) {
	s := parse(t, Avro, record(`{"name":"id","type":"int","default":0},{"name":"user_name","type":"string","default":""},
		{"name":"r","type":["null","R"],"default":null}`))
	for text, want := range map[string]string{
		`{"id":1,"extra":2}`:                    "",
		`{"id":1,"r":{"R":{"id":2,"extra":3}}}`: "",
		`{"user_name":"a","userName":"a"}`:      "",
		`{"id":1,"userName":"a"}`:               `did you mean "user_name"`,
		`{"payload":{"id":1}}`:                  `no field "payload"`,
	} {
		_, _, err := s.FromWiderJSON([]byte(text), "")
		expect(t, text, err, want)
	}

	if got, _, _ := s.FromWiderJSON([]byte(`{"extra":2,"id":1}`), ""); string(got) != "\x02\x00\x00" {
		t.Errorf("got %q, want the id 1 and two defaults", got)
	}
}
