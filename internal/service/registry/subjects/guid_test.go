// SPDX-License-Identifier: Apache-2.0

package subjects

import (
	"fmt"
	"testing"
	"uuid"

	"gregor/internal/schema"
	"gregor/internal/testing/assert"
)

// confluentGUIDs has the members of stored schemas, with the GUIDs that Confluent's Java client 8.3.1 derives from them.
var confluentGUIDs = []struct{ guid, members string }{
	{"ef524ea1-b91e-7317-3d93-8ade36c1db32", `"schema":"\"int\""`},
	{"3e7c52fa-3195-4c50-0f3a-8001851b266c", `"schema":"{ \"type\": \"string\", \"doc\": \"größer\" }"`},
	{"0b0d7921-5ddb-b689-06de-a3a74bb86ca8", `"schemaType":"PROTOBUF","schema":"syntax = \"proto3\";\nmessage M {\n  int32 a = 1 [(confluent.field_meta) = {doc: \"d\"}];\n}\n"`},
	{"db665ce9-d41a-4a38-6252-64213a9fff48", `"schema":"[\"F\"]","references":[{"name":"F","subject":"f","version":1}]`},
	{"1d1d1f70-2ee5-5e03-8ce5-4f3b6703c50f", `"schema":"\"int\"","metadata":{}`},
	{"f540a24b-a1d3-9f90-1ee1-a32a319eee78", `"schema":"\"int\"","metadata":{"tags":{"b":["Y","X","Y"],"a":[]},"properties":{"ｚ":"1","😀":"2","n":3},"sensitive":["n"]}`},
	{"04e8339d-4375-6377-3e05-e4910226a937", `"schema":"\"int\"","ruleSet":{"domainRules":[{"name":"b","type":"CEL"},{"name":"a","type":"CEL","disabled":true}]}`},
	{"9a4f707b-546f-0d72-bbf5-6aaae0384f2a", `"schema":"\"int\"","metadata":{"properties":{"a":"b"}},"ruleSet":{"enableAt":"CLIENT","encodingRules":[{"name":"e","type":"E"}],"migrationRules":[{"name":"n","doc":"d","kind":"CONDITION","mode":"UPGRADE","type":"T","tags":["2","1"],"params":{"q":"1","p":"2"},"expr":"x","onSuccess":"NONE","onFailure":"DLQ","disabled":false}]}`},
}

func TestVersionsAnswerToConfluentsGUIDs(t *testing.T) {
	name := Name{Subject: "s"}
	arrivals := map[string]func(l *topic, value []byte){
		"takeover": func(l *topic, value []byte) {
			l.apply(nil, []Record{{[]byte(`{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}`), value}}, nil)
		},
		"import": func(l *topic, value []byte) {
			var r Request
			l.apply(nil, nil, decode(value, &r))
			l.setMode(name, modeImport)
			l.apply(l.Register(name, r))
		},
	}
	for _, c := range confluentGUIDs {
		guid, members := c.guid, c.members
		for way, arrive := range arrivals {
			l := &topic{State: NewState(""), t: t}
			l.apply(l.Register(Name{Subject: "f"}, request(fixedType)))
			arrive(l, fmt.Appendf(nil, `{"id":7,%s}`, members))
			l.apply(l.DeleteVersion(name, 1, false))

			id := schema.Identifier{GUID: uuid.MustParse(guid)}
			found := l.compacted().Identified(id)
			if len(found) != 1 || found[0].ID != 7 {
				t.Errorf("%s of %s: the GUID %s leads to %v, want the id 7", way, members, guid, found)
				continue
			}
			if own := found[0].GUID; own != found[0].digest || len(l.Identified(schema.Identifier{GUID: own})) != 1 {
				t.Errorf("%s of %s: the reported GUID is %s, want %s, which leads to the version", way, members, own, found[0].digest)
			}

			l.apply(l.DeleteVersion(name, 1, true))
			if found := l.Identified(id); len(found) > 0 {
				t.Errorf("%s of %s: the GUID outlasts the permanent deletion", way, members)
			}
		}
	}
}

// Release 0.8 rewrote the text of an import, as a registration does.
func TestAnImportSharesTheIDOfARewrittenText(t *testing.T) {
	l := &topic{State: NewState(""), t: t}
	r := request(`syntax = "proto3"; message M { int32 a = 1 [(confluent.field_meta) = {doc: "d"}]; }`)
	r.Format = schema.Protobuf
	l.apply(l.Register(Name{Subject: "a"}, r))

	r.ID = 1
	l.setMode(Name{Subject: "b"}, modeImport)
	l.apply(l.Register(Name{Subject: "b"}, r))
	found := l.Identified(schema.Identifier{ID: 1})
	if len(found) != 2 || found[0].Text != found[1].Text || found[0].GUID != found[1].GUID {
		t.Errorf("the id has the versions %v, want two with one text and GUID", found)
	}
}

func TestTheDigestNeverChanges(t *testing.T) {
	t.Parallel()
	assert.Equal(t, "the digest", digestOf([]byte("orders")).String(), "e8547795-55b9-8465-856f-bb1f393bafdf")
}
