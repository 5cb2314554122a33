// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

func TestTheTruncateOfAnExactCopyIsNotDropped(t *testing.T) {
	text := &connect.Schema{Kind: connect.KindString, Optional: true}
	row := &connect.Schema{Kind: connect.KindStruct, Optional: true, Fields: []connect.Field{{Name: "id", Schema: text}}}
	envelope := &connect.Schema{Kind: connect.KindStruct, Name: "t.Envelope", Fields: []connect.Field{
		{Name: "before", Schema: row}, {Name: "after", Schema: row}, {Name: "op", Schema: text},
	}}
	state := assert.Must(newRecordState(connect.Config{}))

	for want, key := range map[string]connect.Data{"": {}, "error: TRUNCATE of an exact copy": dataOfStruct(row, []any{nil})} {
		kept, err := state.Apply(&connect.Record{Key: key, Value: dataOfStruct(envelope, []any{nil, nil, "t"})})
		assert.Result(t, "Apply", "", err, want)
		assert.Equal(t, "kept", kept, false)
	}
}
