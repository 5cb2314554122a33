// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
)

func noSchema(bool) (*registryclient.Value, error) { return nil, nil }

func TestEncode(t *testing.T) {
	e := Encoder{Schema: noSchema, Original: &kgo.Record{Key: []byte("old key"), Value: []byte("old value")}}
	for _, c := range []struct {
		name          string
		content       Content
		isKey         bool
		want, refusal string
	}{
		{"text", Content{Text, " a "}, false, " a ", ""},
		{"no format and no schema", Content{Auto, "{"}, false, "{", ""},
		{"JSON keeps its spaces", Content{JSON, `{ "a":1.10 }`}, false, `{ "a":1.10 }`, ""},
		{"broken JSON", Content{JSON, `{"a"}`}, false, "", "at byte 5"},
		{"hex with spaces", Content{Hex, "CA fe\n"}, false, "\xca\xfe", ""},
		{"half a byte", Content{Hex, "abc"}, false, "", "two of the digits"},
		{"the original key", Content{Original, "ignored"}, true, "old key", ""},
		{"the original value", Content{Original, ""}, false, "old value", ""},
		{"a format that is only read", Content{XML, "<a/>"}, false, "", `written as "xml"`},
	} {
		got, err := e.Encode(c.content, c.isKey)
		if c.refusal != "" && !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: got the error %v, want one with %q", c.name, err, c.refusal)
		}
		if c.refusal == "" && (err != nil || string(got) != c.want) {
			t.Errorf("%s: got %q, %v; want %q", c.name, got, err, c.want)
		}
	}
}

func TestComposeKeepsTheHeadersThatStillApply(t *testing.T) {
	original := &kgo.Record{Key: []byte("k"), Headers: []kgo.RecordHeader{
		{Key: "kept"}, {Key: "dropped"}, {Key: schema.HeaderName(true)}, {Key: schema.HeaderName(false)},
	}}
	got, err := (&Encoder{Schema: noSchema, Original: original}).Compose(Draft{
		Key: Content{Format: Original}, Value: Content{Format: Null},
		Headers: " new = a=b \n\n", DropHeaders: []int{1}, Partition: new(int32(3)), Timestamp: 5,
	})
	want := &kgo.Record{Key: []byte("k"), Partition: 3, Timestamp: time.UnixMilli(5), Headers: []kgo.RecordHeader{
		{Key: "kept"}, {Key: schema.HeaderName(true)}, {Key: "new", Value: []byte("a=b")},
	}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestComposeNamesWhatIsWrong(t *testing.T) {
	for want, draft := range map[string]Draft{
		"the key: ":            {Key: Content{Hex, "x"}},
		"the value: ":          {Value: Content{Format: Original}},
		`the header "a b" is `: {Headers: "a b"},
	} {
		if _, err := (&Encoder{Schema: noSchema}).Compose(draft); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%+v: got %v, want an error that begins with %q", draft, err, want)
		}
	}
}

func TestAddress(t *testing.T) {
	const refused = -1
	for _, c := range []struct {
		name   string
		record kgo.Record
		want   int32
	}{
		{"a key goes where Java puts it", kgo.Record{Partition: AnyPartition, Key: []byte("foobar")}, -790332482 & math.MaxInt32 % 1000},
		{"the last partition", kgo.Record{Partition: 999}, 999},
		{"beyond the last partition", kgo.Record{Partition: 1000}, refused},
		{"a negative partition", kgo.Record{Partition: -2}, refused},
		{"before 1970", kgo.Record{Timestamp: time.Unix(-1, 0)}, refused},
		{"after 2261", kgo.Record{Timestamp: time.Date(2262, 2, 1, 0, 0, 0, 0, time.UTC)}, refused},
	} {
		err := Address([]*kgo.Record{&c.record}, "t", 1000)
		if (err != nil) != (c.want == refused) || (err == nil && (c.record.Partition != c.want || c.record.Topic != "t")) {
			t.Errorf("%s: got partition %d and the error %v, want %d", c.name, c.record.Partition, err, c.want)
		}
	}
}
