// SPDX-License-Identifier: Apache-2.0

package records

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/service/recordtext"
)

func TestUnknownCodeCausesAWarning(t *testing.T) {
	t.Parallel()
	for format, want := range map[string]bool{"%x": true, `\q`: true, `%v 100%\n`: false} {
		var warnings strings.Builder
		_, err := parseFormat(format, &warnings)
		if err != nil || strings.Contains(warnings.String(), "unknown code "+format) != want || (!want && warnings.Len() > 0) {
			t.Errorf("%s: %q, %v; want a warning: %v", format, warnings.String(), err, want)
		}
	}
}

func TestRecordOutput(t *testing.T) {
	t.Parallel()
	r := &kgo.Record{
		Topic: "t", Partition: 1, Offset: 2, Value: []byte{0xff}, Timestamp: time.UnixMilli(5),
		Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("b")}, {Key: "a", Value: []byte("c")}},
	}
	for format, want := range map[string]string{
		`%t-%p@%o %k %h\n`: "t-1@2  a=b,a=c\n", `%T\t%d 100%%\\`: "1970-01-01T00:00:00.005Z\t5 100%\\", "%K %S %s.": "-1 1 \xff.",
		`%o 100%\n`: "2 100%\n", `%x\q\%o%`: `%x\q\2%`, "%é": "%é", ".": ".", "": "",
	} {
		parsed, err := parseFormat(format, io.Discard)
		if got := string(parsed.appendRecord(nil, r, &recordtext.Decoder{})); err != nil || got != want {
			t.Errorf("%s: got %q (%v), want %q", format, got, err, want)
		}
	}
	const want = `{"header_list":[{"key":"a","value":"b"},{"key":"a","value":"c"}],"headers":{"a":"c"},"key":null,"offset":2,"partition":1,` +
		`"timestamp":"1970-01-01T00:00:00.005Z","topic":"t","value":"/w==","value_encoding":"base64"}` + "\n"
	if got := string(command.RecordJSON(r, &recordtext.Decoder{})); got != want {
		t.Errorf("--json prints %s, want %s", got, want)
	}
}
