// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"errors"

	"gregor/internal/schema"
)

// Message is a message of a Protobuf file that does not come from a registry.
type Message struct {
	File    *schema.Schema
	Indexes []int
}

func (m Message) decode(raw []byte) Data {
	if len(raw) > maxDecoded {
		return Data{Bytes: raw, Problem: errTooLarge}
	}
	payload, err := m.withoutPrefix(raw)
	if err != nil {
		return Data{Bytes: raw, Problem: err}
	}

	document, err := m.File.ToDocument(payload, m.Indexes, maxSchemaJSON)
	data := converted(Protobuf, raw, document.JSON, err)
	if data.IsJSON {
		data.Hints = document.Hints
	}
	return data
}

// withoutPrefix removes what a registry's serializer puts before a message. The prefix begins with a
// zero byte, with which no message can begin.
func (m Message) withoutPrefix(raw []byte) ([]byte, error) {
	if len(raw) == 0 || raw[0] != 0 {
		return raw, nil
	}
	_, rest, err := schema.SplitID(raw)
	if err != nil {
		return nil, errors.New("a Protobuf message cannot begin with a zero byte")
	}
	indexes, payload, err := m.File.SplitIndexes(rest)
	if err != nil || m.File.Name(indexes) != m.File.Name(m.Indexes) {
		return nil, errors.New("it begins with a schema id, and does not name the message " + m.File.Name(m.Indexes))
	}
	return payload, nil
}
