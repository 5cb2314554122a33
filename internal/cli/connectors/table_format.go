// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"bytes"
	"context"
	"encoding/json"
	"strconv"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
)

const jsonConverter = "JsonConverter"

// sampleFormat is what one key or value shows of its topic's format.
type sampleFormat struct {
	class                 string
	hasSchema, inRegistry bool
	// isEvent is set for a change event in Debezium's form.
	isEvent bool
}

// settings returns those of the converter. registry is empty for the worker's own.
func (f sampleFormat) settings(registry string) map[string]string {
	switch {
	case f.class == jsonConverter:
		return map[string]string{"schemas.enable": strconv.FormatBool(f.hasSchema)}
	case f.inRegistry && registry != "":
		return map[string]string{"schema.registry.url": registry}
	}
	return nil
}

// detectFormat asks the registry only about data that names a schema.
func detectFormat(ctx context.Context, r *kgo.Record, isKey bool, registry func() (*registryclient.Client, error)) (sampleFormat, error) {
	data := r.Value
	if isKey {
		data = r.Key
	}
	var header []byte
	for _, h := range r.Headers {
		if h.Key == schema.HeaderName(isKey) {
			header = h.Value
		}
	}
	if _, err := schema.ReadEnvelope(data, header); err != nil || data == nil {
		return plainFormat(data), nil //nolint:nilerr // The data names no schema.
	}

	client, err := registry()
	if err != nil {
		return sampleFormat{}, err
	}
	value, err := client.Split(ctx, data, header)
	if err != nil {
		return sampleFormat{}, err
	}
	text, err := value.JSON(schema.Plain)
	if err != nil {
		return sampleFormat{}, err
	}

	format := sampleFormat{class: "AvroConverter", hasSchema: true, inRegistry: true, isEvent: isEvent(membersOf(text))}
	switch value.Format {
	case schema.Protobuf:
		format.class = "ProtobufConverter"
	case schema.JSON:
		format.class = "JsonSchemaConverter"
	}
	return format, nil
}

// plainFormat takes only objects as JSON, because text such as 17 may be followed by text that is no JSON.
func plainFormat(data []byte) sampleFormat {
	members := membersOf(data)
	switch {
	case len(members) == 2 && members["schema"] != nil && members["payload"] != nil:
		return sampleFormat{class: jsonConverter, hasSchema: true, isEvent: isEvent(membersOf(members["payload"]))}
	case members != nil:
		return sampleFormat{class: jsonConverter, isEvent: isEvent(members)}
	case utf8.Valid(data) && !bytes.ContainsRune(data, 0): // Small binary numbers are valid UTF-8.
		return sampleFormat{class: "StringConverter"}
	}
	return sampleFormat{class: "ByteArrayConverter"}
}

// membersOf returns nil unless text is a JSON object.
func membersOf(text []byte) (members map[string]json.RawMessage) {
	if json.Unmarshal(text, &members) != nil {
		return nil
	}
	return members
}

func isEvent(members map[string]json.RawMessage) bool {
	return members["op"] != nil && membersOf(members["source"]) != nil && (members["before"] != nil || members["after"] != nil)
}
