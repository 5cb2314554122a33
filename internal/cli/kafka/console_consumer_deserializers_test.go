// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
)

func TestDeserializers(t *testing.T) {
	t.Parallel()
	const refused = ""
	for _, c := range []struct{ class, value, want string }{
		{"String", "äb", "äb\n"},
		{"ByteArray", "\x00a", "\x00a\n"},
		{"Bytes", "\x00a\xff", `\x00a\xFF` + "\n"},
		{"ByteBuffer", "abc", "java.nio.HeapByteBuffer[pos=0 lim=3 cap=3]\n"},
		{"Short", "\x80\x00", "-32768\n"},
		{"Integer", "\xff\xff\xff\xfe", "-2\n"},
		{"Integer", "\x00\x01", refused},
		{"Long", "\x7f\xff\xff\xff\xff\xff\xff\xff", "9223372036854775807\n"},
		{"Float", "\x3d\xcc\xcc\xcd", "0.1\n"},
		{"Double", "\x41\x63\x12\xd0\x00\x00\x00\x00", "1.0E7\n"},
		{"Boolean", "\x01", "true\n"},
		{"Boolean", "\x00", "false\n"},
		{"Boolean", "\x02", refused},
		{"UUID", "123E4567-E89B-12D3-A456-426614174000", "123e4567-e89b-12d3-a456-426614174000\n"},
	} {
		var out strings.Builder
		f := newDefaultFormatter(&Env{Err: &out}, client.Properties{"value.deserializer": serdes + c.class + "Deserializer"})
		err := f.Print(&out, &kgo.Record{Value: []byte(c.value)})
		if out.String() != c.want || (err != nil) != (c.want == refused) {
			t.Errorf("%s of %q printed %q (%v), want %q", c.class, c.value, out.String(), err, c.want)
		}
	}
}

func TestLoggingFormatter(t *testing.T) {
	t.Parallel()
	var out, log strings.Builder
	f, err := newFormatter(&Env{Err: &log}, formatterPackage+"LoggingMessageFormatter", nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range []*kgo.Record{{Key: []byte("k"), Value: []byte("v")}, {}} {
		r.Timestamp = time.UnixMilli(17)
		if err := f.Print(&out, r); err != nil {
			t.Fatal(err)
		}
	}
	if want := "v\nnull\n"; out.String() != want {
		t.Errorf("printed %q, want %q", out.String(), want)
	}
	if want := "CreateTime:17, key:k, value:v\nCreateTime:17, key:null value:null\n"; log.String() != want {
		t.Errorf("logged %q, want %q", log.String(), want)
	}
}
