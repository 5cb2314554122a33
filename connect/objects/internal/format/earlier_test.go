// SPDX-License-Identifier: Apache-2.0

package format

import (
	"bytes"
	"io"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

func newAvro() Format { return Avro(AvroOptions{Codec: "null", Precision: 38}) }

func section(data []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data)))
}

func TestAFieldWithoutAValueKeepsItsEarlierColumn(t *testing.T) {
	all := object{
		"b": true, "d": 0.5, "l": []any{object{"n": int64(1)}}, "n": int64(1), "o": object{"s": "x"}, "s": "x", "t": time.UnixMilli(1),
	}
	for _, newFormat := range []func() Format{newParquet, newAvro} {
		earlier := file(t, newFormat(), nil, all)
		for value, want := range map[string]string{
			`{"b":null,"d":null,"l":null,"n":null,"o":null,"s":null,"t":null}`: "{b:bool d:double l:[{n:long}] n:long o:{s:text} s:text t:time}",
			`{"l":[],"o":{},"s":[]}`:        "{l:[{n:long}] o:{s:text} s:text}",
			`{"n":"x","new":null,"b":null}`: "{b:bool n:text}",
		} {
			s := spoolJSON(t, newFormat(), value)
			assert.Equal(t, "wanted before", s.WantsEarlierFile(), true)
			assert.NoError(t, s.FollowEarlierFile(section(earlier)))
			assert.Equal(t, "wanted afterwards", s.WantsEarlierFile(), false)
			assert.Equal(t, newFormat().Extension()+" "+value, s.columnTypes(), want)
			s.encode(t)
		}
	}
}

func TestOnlyAFieldWithoutAValueNeedsTheEarlierFile(t *testing.T) {
	assert.Equal(t, "wanted", spoolJSON(t, newParquet(), `{"a":1}`, `{"a":null}`).WantsEarlierFile(), false)

	s := spoolJSON(t, newParquet(), `{"a":null,"b":1}`)
	assert.NoError(t, s.FollowEarlierFile(nil))
	assert.Equal(t, "wanted in an empty archive", s.WantsEarlierFile(), false)
	assert.Equal(t, "the columns", s.columnTypes(), "{b:long}")
}

func TestAnEarlierFileThatCannotBeReadMayHaveTextColumns(t *testing.T) {
	for _, newFormat := range []func() Format{newParquet, newAvro} {
		whole := file(t, newFormat(), nil, object{"a": int64(1)})
		for _, damaged := range [][]byte{nil, []byte("no file of either format"), whole[:30]} {
			s := spoolJSON(t, newFormat(), `{"a":null,"b":1}`)
			if s.FollowEarlierFile(section(damaged)) == nil || !s.WantsEarlierFile() {
				t.Errorf("the file %q was accepted, want an error", damaged)
			}
			s.AssumeText()
			assert.Equal(t, "the columns", s.columnTypes(), "{a:text b:long}")
		}
	}
}
