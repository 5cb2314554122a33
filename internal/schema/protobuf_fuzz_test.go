// SPDX-License-Identifier: Apache-2.0

package schema

import "testing"

// FuzzProtobufText checks that the text which is printed for a schema is a schema with the same declarations.
func FuzzProtobufText(f *testing.F) {
	for _, text := range []string{
		`syntax = "proto3"; package a.b; message M { optional int32 a = 1 [json_name = "x"]; map<string, M> m = 2; message N {} oneof o { N n = 3; } }`,
		`message M { optional group G = 1 { required bytes b = 2 [default = "\0\xff"]; } extensions 5 to max; } extend M { repeated float f = 5; }`,
		`enum E { option allow_alias = true; A = 0; B = 0; reserved -2, 4 to 9; reserved "C"; } message M { optional double d = 1 [default = -inf]; }`,
		`edition = "2023"; message M { reserved x; int32 a = 1 [features.field_presence = IMPLICIT]; } service S { rpc R(stream M) returns (M); }`,
		`option java_package = "é\n"; message M { optional string s = 1 [default = 'a"b', deprecated = true]; optional float f = 2 [default = 1e9]; }`,
	} {
		f.Add(text)
	}

	f.Fuzz(func(t *testing.T, text string) {
		s, err := Parse(Source{Format: Protobuf, Text: text}, nil)
		if err != nil {
			return
		}

		printed := s.Declarations(false)
		again, err := Parse(Source{Format: Protobuf, Text: printed}, nil)
		if err != nil {
			t.Fatalf("%q is printed as %q, which is refused: %v", text, printed, err)
		}
		if got := again.Declarations(false); got != printed || !s.Matcher(true)(again) {
			t.Fatalf("%q is printed as %q, which is another schema: %q", text, printed, got)
		}
	})
}
