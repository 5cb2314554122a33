// SPDX-License-Identifier: Apache-2.0

package records

import (
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/testing/assert"
)

func TestFieldsThatAreLeftOutAreReportedOnce(t *testing.T) {
	t.Parallel()
	s := assert.Must(schema.Parse(schema.Source{Format: schema.Protobuf, Text: `syntax = "proto3"; message M { int32 n = 1; }`}, nil))
	var warnings strings.Builder
	flags := printFlags{format: `%v\n`, decode: true}
	p := assert.Must(flags.newPrinter(&command.Connection{Env: &command.Env{Out: io.Discard, Err: &warnings}}))
	p.decoder.Split = func(_ string, data, _ []byte) (registryclient.Value, error) {
		return registryclient.Value{Registered: registryclient.Registered{Schema: s, ID: 1}, Payload: data[6:]}, nil
	}

	for offset, payload := range []string{"\x08\x05", "\x08\x05\x38\x01", "\x08\x05\x40\x01"} {
		assert.Must(p.print(&kgo.Record{Topic: "t", Offset: int64(offset), Value: []byte("\x00\x00\x00\x00\x01\x00" + payload)}))
		assert.Equal(t, "the output", string(p.text), `{"n":5}`+"\n")
	}
	assert.NoError(t, p.result())
	assert.Equal(t, "the warnings", warnings.String(), "the value at offset 1 of t-0 is printed without fields that its schema lacks (7), "+
		"and later ones may be too; --jsonl keeps all bytes\n")
}
