// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/internaltopic"
)

// InternalRecordJSON returns a coordinator's record as kafka-dump-log.sh prints it, and nil for any other.
func InternalRecordJSON(r *kgo.Record) (key, value []byte) {
	decode := DecodeOffsets
	switch r.Topic {
	case internaltopic.Offsets:
	case internaltopic.Transactions:
		decode = DecodeTransactions
	case internaltopic.ShareState:
		decode = DecodeShareState
	default:
		return nil, nil
	}
	k, v, _, decoded := decode(batch.Record{Key: r.Key, Value: r.Value}, r.Offset)
	switch {
	case !decoded:
		return nil, nil
	case r.Value == nil:
		return []byte(k), nil
	}
	return []byte(k), []byte(v)
}
