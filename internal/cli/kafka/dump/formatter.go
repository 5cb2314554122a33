// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
)

// Formatter prints one kind of the coordinators' records as one JSON
// object each, without a line end, as Kafka does.
type Formatter int

// The kinds of records that have a formatter.
const (
	CommittedOffsets Formatter = iota
	GroupMetadata
	TransactionLog
	ShareGroupMetadata
	ShareGroupState
)

// Print prints a record if it is of the kind of f, and ignores it otherwise.
func (f Formatter) Print(w io.Writer, r *kgo.Record) error {
	if r.Key == nil {
		return nil
	}
	kind := recordType(r.Key)
	var key, value any
	var err error
	switch {
	case f == CommittedOffsets && (kind == 0 || kind == 1):
		key, value, err = offsetRecord(r.Key, r.Value)
	case f == GroupMetadata && kind == 2:
		key, value, err = classicGroupRecord(r.Key, r.Value)
	case f == TransactionLog && kind == 0:
		key, value, err = transactionRecord(r.Key, r.Value)
	case f == ShareGroupMetadata && kind >= 10 && kind <= 15:
		key, value, err = consumerGroupRecord(r.Key, r.Value)
	case f == ShareGroupState && (kind == 0 || kind == 1):
		key, value, err = shareStateRecord(r.Key, r.Value)
	default:
		return nil
	}
	if err != nil {
		return fmt.Errorf("Could not read record at offset %d due to: %w", r.Offset, err)
	}
	line := java.Object{{"key", java.Object{{"type", kind}, {"data", key}}}, {"value", nil}}
	if r.Value != nil {
		version := (&kbin.Reader{Src: r.Value}).Int16()
		line[1].Value = java.Object{{"version", version}, {"data", value}}
	}
	raw, err := json.Marshal(line)
	if err != nil {
		return err
	}
	_, _ = w.Write(raw)
	return nil
}
