//go:build interop

// SPDX-License-Identifier: Apache-2.0

package services

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"testing"

	"gregor/internal/schema"
	"gregor/internal/schema/schematest"
	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

// valueRequest is a line for a format's own library.
type valueRequest struct {
	Schema  string `json:"schema"`
	Message string `json:"message"`
	Payload []byte `json:"payload"`
	JSON    string `json:"json"`
}

// valueResponse says whether the library has read our JSON as the payload's value, and has its own texts of that value.
// JSON is empty if the library's encoder changes the value.
type valueResponse struct {
	Same        bool
	JSON, Typed string
}

func TestValuesAgreeWithTheFormatsOwnLibraries(t *testing.T) {
	t.Parallel()
	cases := map[schema.Format][]schematest.Case{}
	for seed := range uint64(200) {
		for _, c := range schematest.Cases(t, seed) {
			cases[c.Format] = append(cases[c.Format], c)
		}
	}

	java := fixture.JavaWith(fixture.Cache("registry", "java") + ":" + fixture.Cache("registry", "java", "libs", "*"))
	compareValues(t, cases[schema.Avro], append(java, "AvroValues")...)
	compareValues(t, cases[schema.Protobuf], fixture.Cache("registry", "python", "bin", "python"), "../registry/protobuf_values.py")
}

func compareValues(t *testing.T, cases []schematest.Case, argv ...string) {
	var requests, errs bytes.Buffer
	for _, c := range cases {
		text := c.Text
		if c.Format == schema.Protobuf {
			text = assert.Must(c.Serialized())
		}
		for _, v := range c.Values {
			own := assert.Must(c.ToJSON(v.Payload, v.Indexes, schema.TaggedUnions))
			request := valueRequest{Schema: text, Message: c.Schema.Name(v.Indexes), Payload: v.Payload, JSON: string(own)}
			assert.NoError(t, json.NewEncoder(&requests).Encode(request))
		}
	}

	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	cmd.Stdin, cmd.Stderr = &requests, &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", argv[len(argv)-1], err, &errs)
	}

	responses := json.NewDecoder(bytes.NewReader(out))
	for _, c := range cases {
		for _, v := range c.Values {
			var r valueResponse
			assert.NoError(t, responses.Decode(&r))
			assert.Equal(t, c.Name+": the library reads our JSON as "+r.Typed, r.Same, true)

			if r.JSON != "" {
				// Java's maps have their own order, so the values are compared in the order of their keys.
				payload, indexes, err := c.FromWiderJSON(sortedKeys(t, r.JSON), c.MessageHint(v.Indexes))
				c.Expect(t, "the library's JSON "+r.JSON, v, c.Wire(1, schematest.Value{Payload: payload, Indexes: indexes}), err)
			}
			payload, indexes, err := c.FromDocument(schema.Document{JSON: []byte(r.Typed)}, v.Indexes)
			c.Expect(t, "the typed JSON "+r.Typed, v, c.Wire(1, schematest.Value{Payload: payload, Indexes: indexes}), err)
		}
	}
}

func sortedKeys(t *testing.T, text string) []byte {
	decoder := json.NewDecoder(bytes.NewReader([]byte(text)))
	decoder.UseNumber()
	var document any
	assert.NoError(t, decoder.Decode(&document))
	return assert.Must(json.Marshal(document))
}
