// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// libraryValidator compiles a schema as package streams/registry does.
func libraryValidator(t *testing.T, text string) func(value string) bool {
	t.Helper()
	decode := func(text string) any {
		document, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		return document
	}
	const address = "registry:///schema"
	compiler := jsonschema.NewCompiler()
	compiler.DefaultDraft(jsonschema.Draft7)
	if err := compiler.AddResource(address, decode(text)); err != nil {
		t.Fatal(err)
	}
	compiled, err := compiler.Compile(address)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return func(value string) bool { return compiled.Validate(decode(value)) == nil }
}

const (
	draft4    = `{"$schema":"http://json-schema.org/draft-04/schema#",`
	draft7    = `{"$schema":"http://json-schema.org/draft-07/schema#",`
	draft2019 = `{"$schema":"https://json-schema.org/draft/2019-09/schema",`
)

// A record that Streams has validated must pass the broker's check, and the other way round.
func TestValidatorAgreesWithTheLibrary(t *testing.T) {
	texts := []string{
		draft4 + `"minimum":1,"exclusiveMinimum":true,"const":7}`,
		draft7 + `"$ref":"#/definitions/n","maximum":0,"definitions":{"n":{"type":"number"}}}`,
		draft2019 + `"$ref":"#/$defs/n","maximum":0,"$defs":{"n":{"type":"number"}}}`,
		draft2019 + `"contains":{"const":1},"minContains":2,"maxContains":2}`,
		draft2019 + `"dependentRequired":{"a":["c"]},"dependentSchemas":{"b":{"properties":{"b":{"type":"string"}}}}}`,
		draft2019 + `"$recursiveAnchor":true,"type":["array","integer"],"items":{"$recursiveRef":"#"}}`,
		draft2019 + `"anyOf":[{"items":[{"const":1}]},{"type":"object"}],"unevaluatedItems":{"type":"string"}}`,
		draft2020 + `"prefixItems":[{"type":"integer"}],"items":{"type":"boolean"}}`,
		draft2020 + `"contains":{"type":"string"},"unevaluatedItems":{"const":1}}`,
		draft2020 + `"if":{"required":["c"]},"then":{"properties":{"a":true,"c":true}},"unevaluatedProperties":false}`,
		draft2020 + `"$defs":{"s":{"$anchor":"s","minLength":2}},"additionalProperties":{"$ref":"#s"}}`,
		`{"oneOf":[{"type":"integer"},{"multipleOf":0.5},{"maxProperties":0}]}`,
	}
	random := rand.New(rand.NewPCG(3, 4))
	for range 300 {
		texts = append(texts, randomJSONSchema(random, 2))
	}
	for _, text := range texts {
		ours, library := parse(t, JSON, text), libraryValidator(t, text)
		for _, value := range sampleJSONValues() {
			if err := ours.Validate([]byte(value), nil); (err == nil) != library(value) {
				t.Fatalf("%s with %s: error %v, want valid = %v", text, value, err, library(value))
			}
		}
	}
}

// Up to draft 7 a validator may assert "format" or not; later drafts make it an annotation. The library asserts
// it where it may. This validator never does, because a topic with a payload check would begin to refuse
// records that it accepts today. So the two agree except that Streams refuses more, never less.
func TestFormatIsAssertedOnlyByTheLibraryUpToDraft7(t *testing.T) {
	wellFormed := map[string]string{
		"date-time": `"1985-04-12T23:20:50.52Z"`, "date": `"2024-02-29"`, "email": `"ann@example.com"`,
		"ipv4": `"192.0.2.1"`, "uri": `"urn:example:a"`, "uuid": `"f81d4fae-7dec-11d0-a765-00a0c91e6bf6"`,
	}
	const malformed = `"no such thing"`
	for draft, asserts := range map[string]bool{"{": true, draft4: true, draft7: true, draft2019: false, draft2020: false} {
		for format, value := range wellFormed {
			text := draft + `"format":"` + format + `"}`
			ours, library := parse(t, JSON, text), libraryValidator(t, text)
			for value, want := range map[string]bool{value: true, "12": true, malformed: !asserts} {
				if err := ours.Validate([]byte(value), nil); err != nil {
					t.Errorf("%s with %s: error %v, want none", text, value, err)
				}
				if got := library(value); got != want {
					t.Errorf("%s with %s: valid for the library = %v, want %v", text, value, got, want)
				}
			}
		}
	}
}
