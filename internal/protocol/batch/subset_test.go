// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"fmt"
	"testing"

	"gregor/internal/testing/assert"
)

func TestSubsetKeepsOffsetsAndTimes(t *testing.T) {
	b := NewBuilder(Gzip)
	b.SetBaseOffset(40)
	for i, key := range []string{"a", "b", "a", "b", "a"} {
		b.Append(int64(100+i), []byte(key), nil)
	}
	v := assert.Must(b.Bytes())
	var records []byte
	assert.NoError(t, v.Each(nil, func(r Record) error {
		if string(r.Key) == "b" {
			records = append(records, r.Raw()...)
		}
		return nil
	}))

	for codec := range Zstd + 1 {
		subset := assert.Must(Parse(assert.Must(v.AppendSubset([]byte("x"), codec, 2, records))[1:]))
		assert.NoError(t, subset.CheckCRC())
		got := ""
		assert.NoError(t, subset.Each(nil, func(r Record) error {
			got += fmt.Sprintf("%s %d %d;", r.Key, subset.BaseOffset()+int64(r.OffsetDelta), subset.Timestamp(r))
			return nil
		}))
		assert.Equal(t, codec.String(), got, "b 41 101;b 43 103;")
	}
}
