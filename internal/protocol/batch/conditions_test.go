// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"bytes"
	"testing"
)

func TestValidateNoticesConditions(t *testing.T) {
	t.Parallel()
	names := map[string]bool{ExpectHeader: true, TogetherHeader: true, "gregor.expecT": false, "gregor.expected": false, "": false}
	for _, c := range []struct {
		from, to Codec
		size     int
	}{{None, None, 1}, {None, LZ4, 1}, {Zstd, Zstd, 1}, {Gzip, None, 1}, {LZ4, LZ4, maxPooled + 1}} {
		rules := anyTime
		rules.InflateAll, rules.Recompress = true, true
		rules.Codec, rules.Level = c.to, DefaultLevel
		for name, want := range names {
			v := stamped(t, c.from, func(b *Builder) {
				b.Append(now, []byte(ExpectHeader), make([]byte, c.size), Header{"a", []byte(ExpectHeader)}, Header{name, nil}, Header{})
			}, now)
			_, info, err := Validate(v, rules)
			if err != nil || info.HasConditions != want {
				t.Errorf("%+v with the header %q: HasConditions is %v (%v), want %v", c, name, info.HasConditions, err, want)
			}
		}
	}
}

func TestWithoutConditionsChangesNothingElse(t *testing.T) {
	t.Parallel()
	for codec := range Zstd + 1 {
		for _, appendTime := range []bool{false, true} {
			build := func(headers ...Header) View {
				rules := anyTime
				rules.LogAppendTime = appendTime
				v, _, err := Validate(stamped(t, codec, func(b *Builder) {
					b.SetProducer(7, 2, 40)
					b.Append(now-5, []byte{}, nil, headers...)
					b.Append(now-9, []byte("k"), []byte{}, headers...)
				}, now-1), rules)
				if err != nil {
					t.Fatal(err)
				}
				return v
			}
			v := build(Header{"", nil}, Header{ExpectHeader, []byte("4")}, Header{"id", []byte{}}, Header{TogetherHeader, []byte("a/2")})
			want := build(Header{"", nil}, Header{"id", []byte{}})

			var got View
			err := v.WithBody(func(body []byte) (err error) {
				got, err = v.WithoutConditions(body, DefaultLevel)
				return err
			})
			if err != nil || !bytes.Equal(got, want) {
				t.Errorf("%v, LogAppendTime %v: got %x (%v), want %x", codec, appendTime, got, err, want)
			}
		}
	}
}
