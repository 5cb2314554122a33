// SPDX-License-Identifier: Apache-2.0

package command

import (
	"encoding/json"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/service/recordtext"
)

// recordJSON is what --json prints of a record. The fields are in the order of their names.
type recordJSON struct {
	DeliveryCount      int32             `json:"delivery_count,omitempty"`
	HeaderList         []recordtext.Pair `json:"header_list,omitempty"` // has what Headers cannot: repeated names, and their order
	Headers            map[string]any    `json:"headers"`
	Key                any               `json:"key"`
	KeyBranches        map[string]string `json:"key_branches,omitempty"`
	KeyDecoded         json.RawMessage   `json:"key_decoded,omitempty"`
	KeyEncoding        string            `json:"key_encoding,omitempty"`
	KeyMessage         string            `json:"key_message,omitempty"`
	KeyUnknownFields   []string          `json:"key_unknown_fields,omitempty"`
	Offset             int64             `json:"offset"`
	Partition          int32             `json:"partition"`
	Timestamp          string            `json:"timestamp"`
	Topic              string            `json:"topic"`
	Value              any               `json:"value"`
	ValueBranches      map[string]string `json:"value_branches,omitempty"`
	ValueDecoded       json.RawMessage   `json:"value_decoded,omitempty"`
	ValueEncoding      string            `json:"value_encoding,omitempty"`
	ValueMessage       string            `json:"value_message,omitempty"`
	ValueUnknownFields []string          `json:"value_unknown_fields,omitempty"`
}

// RecordJSON returns the line that --json prints for a record.
func RecordJSON(r *kgo.Record, d *recordtext.Decoder) []byte {
	j := recordJSON{
		Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UTC().Format(time.RFC3339Nano),
		DeliveryCount: r.DeliveryCount(), Headers: map[string]any{},
	}
	j.Key, j.KeyEncoding = textOrBytes(r.Key)
	j.Value, j.ValueEncoding = textOrBytes(r.Value)
	if key := d.Annotate(r, true); key.IsJSON {
		j.KeyDecoded = key.Bytes
		j.KeyMessage, j.KeyBranches, j.KeyUnknownFields = key.Hints.Message, key.Hints.Branches, key.Hints.Unknown
	}
	if value := d.Annotate(r, false); value.IsJSON {
		j.ValueDecoded = value.Bytes
		j.ValueMessage, j.ValueBranches, j.ValueUnknownFields = value.Hints.Message, value.Hints.Branches, value.Hints.Unknown
	}
	for _, h := range r.Headers {
		j.Headers[h.Key], _ = textOrBytes(h.Value)
		j.HeaderList = append(j.HeaderList, recordtext.NewPair([]byte(h.Key), h.Value))
	}
	line, _ := json.Marshal(j) // The decoder has checked its JSON, and all other fields have a JSON form.
	return append(line, '\n')
}

// textOrBytes returns a string if b is valid UTF-8, null if b is nil, else b, which encoding/json writes
// as base64.
func textOrBytes(b []byte) (value any, encoding string) {
	switch {
	case b == nil:
		return nil, ""
	case utf8.Valid(b):
		return string(b), ""
	}
	return b, "base64"
}
