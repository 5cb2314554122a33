// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
)

func TestDefaultFormatter(t *testing.T) {
	t.Parallel()
	rec := &kgo.Record{
		Topic: "t", Partition: 3, Offset: 9, Key: []byte("k"),
		Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("b")}, {Key: "c"}}, Timestamp: time.UnixMilli(17),
	}
	for want, p := range map[string]client.Properties{
		"null\n": {},
		"CreateTime:17\tPartition:3\tOffset:9\tEpoch:NOT_PRESENT\ta:b,c:null\tk\tnull\n": {"print.timestamp": "true", "print.partition": "true", "print.offset": "true", "print.epoch": "true", "print.headers": "true", "print.key": "true"},
		"k|":    {"print.key": "true", "print.value": "false", "line.separator": "|"},
		"k=~\n": {"print.key": "true", "key.separator": "=", "null.literal": "~"},
	} {
		var b bytes.Buffer
		if err := newDefaultFormatter(&Env{Err: io.Discard}, p).Print(&b, rec); err != nil || b.String() != want {
			t.Errorf("got %q, want %q, %v", b.String(), want, err)
		}
	}
	f := newDefaultFormatter(&Env{}, client.Properties{"value.deserializer": serdes + "LongDeserializer"})
	if err := f.Print(io.Discard, rec); err == nil {
		t.Error("four bytes are read as a long")
	}
}
