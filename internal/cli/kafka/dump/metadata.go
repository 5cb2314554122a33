// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"fmt"
	"strings"

	"gregor/internal/broker/meta"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
)

// DecodeMetadata shows a value of the metadata log. The log's records are
// gregor's own; see docs/formats/metadata.md.
func DecodeMetadata(r batch.Record, offset int64) (key, value string, hasKey, hasValue bool) {
	text, err := metadataText(r.Value)
	if err != nil {
		text = fmt.Sprintf("Error at %d, skipping. %s", offset, err)
	}
	return "", text, false, true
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
		line, err := java.JSON(java.Object{{"type", kind}, {"data", r}})
		if err != nil {
			return "", err
		}
		out = append(out, string(line))
		b = rest
	}
	return strings.Join(out, " "), nil
}
