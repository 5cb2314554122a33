// SPDX-License-Identifier: Apache-2.0

package protodata

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"gregor/internal/schema"
)

// FuzzDecode checks that a message, read and written again, is what Protobuf's library reads.
func FuzzDecode(f *testing.F) {
	parsed, err := schema.Parse(schema.Source{Format: schema.Protobuf, Text: proto3(`int32 a = 1; uint32 b = 2; sint32 c = 3; uint64 d = 4;
		repeated sint64 e = 5; N n = 6; map<string, N> m = 7; oneof o { N p = 8; bytes q = 9; } E r = 10; optional bool s = 11;
		double t = 12; repeated fixed32 u = 13; map<int32, E> v = 14; repeated N w = 15;`)}, nil)
	if err != nil {
		f.Fatal(err)
	}
	descriptor := parsed.File().Messages().Get(0)
	codec := Options{KeepNull: true}.New(descriptor, 0)
	for _, seed := range []string{
		"\x08\x96\x01\x10\x01\x18\x03\x20\x01\x2a\x02\x01\x02\x28\x03", "\x32\x02\x08\x01\x32\x02\x10\x02\x3a\x05\x0a\x01k\x12\x00",
		"\x42\x00\x4a\x01x\x50\x07\x58\x00\x61\x00\x00\x00\x00\x00\x00\xf8\x3f", "\x6d\xff\xff\xff\xff\x72\x04\x08\x01\x10\x01\x7a\x00",
		"\x10\x85\x80\x80\x80\x10", // A uint32 has only the low 32 bits of its varint.
		"\x72\x05\x08\x01\x0a\x01x",
	} {
		f.Add([]byte(seed))
	}

	f.Fuzz(func(t *testing.T, payload []byte) {
		d, err := codec.Decode(payload)
		want := dynamicpb.NewMessage(descriptor)
		if !libraryReads(payload, want) {
			return
		}

		// The library skips or cuts some values that Decode refuses, but it writes none of those.
		if err != nil {
			if payload, err = proto.Marshal(want); err != nil {
				t.Fatal(err)
			}
			if d, err = codec.Decode(payload); err != nil {
				t.Fatalf("%x is refused: %v", payload, err)
			}
		}
		written, err := codec.Append(nil, d.Value)
		got := dynamicpb.NewMessage(descriptor)
		if err != nil || proto.Unmarshal(written, got) != nil || !proto.Equal(got, want) {
			t.Fatalf("%x comes back as %v, %v; want %v", payload, got, err, want)
		}
	})
}

// libraryReads takes a panic for a refusal. The library panics if a map's entry repeats its key with another wire type.
func libraryReads(payload []byte, into proto.Message) (ok bool) {
	defer func() { ok = recover() == nil && ok }()
	return proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(payload, into) == nil
}
