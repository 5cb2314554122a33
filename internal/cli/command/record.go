// SPDX-License-Identifier: Apache-2.0

package command

import (
	"bufio"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
)

// PrintRecord prints r as JSON, or by a format of %t, %p and so on (see
// gregor consume --help).
func PrintRecord(w *bufio.Writer, r *kgo.Record, asJSON bool, format string) {
	if asJSON {
		headers := map[string]any{}
		for _, h := range r.Headers {
			headers[h.Key] = textOrBytes(h.Value)
		}
		fields := map[string]any{
			"topic": r.Topic, "partition": r.Partition, "offset": r.Offset,
			"timestamp": r.Timestamp.UTC().Format(time.RFC3339Nano), "key": textOrBytes(r.Key), "value": textOrBytes(r.Value),
			"headers": headers,
		}
		if n := r.DeliveryCount(); n > 0 {
			fields["delivery_count"] = n
		}
		raw, _ := json.Marshal(fields)
		_, _ = w.Write(append(raw, '\n'))
		return
	}
	for i := 0; i < len(format); i++ {
		if i+1 == len(format) || format[i] != '%' && format[i] != '\\' {
			_ = w.WriteByte(format[i])
			continue
		}
		i++
		switch format[i-1 : i+1] {
		case `\n`:
			_ = w.WriteByte('\n')
		case `\t`:
			_ = w.WriteByte('\t')
		case "%t":
			_, _ = w.WriteString(r.Topic)
		case "%p":
			fmt.Fprint(w, r.Partition)
		case "%o":
			fmt.Fprint(w, r.Offset)
		case "%T":
			_, _ = w.WriteString(r.Timestamp.UTC().Format(time.RFC3339Nano))
		case "%k":
			_, _ = w.Write(r.Key)
		case "%v":
			_, _ = w.Write(r.Value)
		case "%h":
			var words []string
			for _, h := range r.Headers {
				words = append(words, h.Key+"="+string(h.Value))
			}
			_, _ = w.WriteString(strings.Join(words, ","))
		default:
			_, _ = w.WriteString(format[i-1 : i+1])
		}
	}
}

// textOrBytes returns a string if b is valid UTF-8, null if b is nil, else b, which encoding/json writes
// as base64.
func textOrBytes(b []byte) any {
	switch {
	case b == nil:
		return nil
	case utf8.Valid(b):
		return string(b)
	}
	return b
}
