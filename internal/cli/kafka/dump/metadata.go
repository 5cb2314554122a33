// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"fmt"
	"strings"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
)

// metadataDecoder returns the Decoder for a batch of the metadata log. Such a batch is a Raft entry, whose first
// records describe the entry; see docs/formats/metadata.md. In a damaged batch, those records are shown as errors.
func metadataDecoder(v batch.View) Decoder {
	heads, headErr := entryHeads(v)
	return func(r batch.Record, offset int64) (key, value string, hasKey, hasValue bool) {
		var text string
		var err error
		switch i := int(r.OffsetDelta); {
		case i == 0 && headErr != nil:
			err = headErr
		case 0 <= i && i < len(heads):
			text, err = typedJSON(heads[i].Name, heads[i].Value)
		default:
			text, err = metadataText(r.Value)
		}
		if err != nil {
			text = fmt.Sprintf("Error at %d, skipping. %s", offset, err)
		}
		return "", text, false, true
	}
}

// entryHeads returns the type and the data of each record that precedes the frames of an entry.
func entryHeads(v batch.View) ([]java.Member, error) {
	e, err := quorum.DecodeEntry(v)
	if e.Kind == "" { // Otherwise an error is that of a frame, and is shown with that frame.
		return nil, err
	}

	heads := []java.Member{{"RaftEntry", java.Object{{"kind", e.Kind}, {"index", e.Index}, {"term", e.Term}}}}
	switch e.Kind {
	case "change":
		heads = append(heads, java.Member{"Change", java.Object{{"baseVersion", e.Base}, {"timestamp", e.Time}}})
	case "voters":
		heads = append(heads, java.Member{"VoterChange", java.Object{}})
	}
	return heads, nil
}

func typedJSON(kind string, data any) (string, error) {
	line, err := java.JSON(java.Object{{"type", kind}, {"data", data}})
	return string(line), err
}

// isSecret tells whether a setting is a password, or one of a broker that is not declared, such as a plugin's.
func isSecret(c meta.ConfigRecord) bool {
	if c.Type == meta.BrokerResource {
		return !config.MayShow(c.Key)
	}
	p := config.Declaration(c.Key)
	return p != nil && p.Sensitive()
}

// metadataText prints the records of a value, one JSON object each: type and
// fields as docs/formats/metadata.md names them.
func metadataText(b []byte) (string, error) {
	if len(b) == 0 {
		return "", errShort
	}
	var out []string
	for len(b) > 0 {
		r, rest, err := meta.DecodeRecord(b)
		if err != nil {
			return "", err
		}
		kind := strings.TrimPrefix(fmt.Sprintf("%T", r), "meta.")
		if c, ok := r.(meta.ConfigRecord); ok && c.Value != nil && isSecret(c) {
			c.Value = new("[hidden]") // credentials hide their keys themselves
			r = c
		}
		line, err := typedJSON(kind, r)
		if err != nil {
			return "", err
		}
		out = append(out, line)
		b = rest
	}
	return strings.Join(out, " "), nil
}
