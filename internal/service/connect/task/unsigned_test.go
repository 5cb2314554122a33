// SPDX-License-Identifier: Apache-2.0

package task_test

import (
	"context"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/registry/registrytest"
	"gregor/internal/testing/assert"
)

type rereader interface {
	ReadWithoutSchema(r *connect.Record) (connect.Data, error)
}

type rereadingSink struct {
	*listSink
	runtime rereader
}

func (rereadingSink) HandlesUnsigned(*connect.Record, bool) bool { return true }

func (s rereadingSink) Write(ctx context.Context, records []connect.Record) error {
	return s.listSink.Write(ctx, []connect.Record{{Value: assert.Must(s.runtime.ReadWithoutSchema(&records[0]))}})
}

func TestNegativeUnsignedNumbersAreReported(t *testing.T) {
	const text = `syntax="proto3"; import "google/protobuf/timestamp.proto";
		message M { uint64 n=1; M parent=2; google.protobuf.Timestamp at=3; }`
	f, url := newFixture(t), registrytest.Start(t)
	registry := assert.Must(registryclient.New(registryclient.Config{URLs: []string{url}}))
	registered := assert.Must(registry.Register(t.Context(), "t-value", schema.Source{Format: schema.Protobuf, Text: text}, false))
	f.Produce("t", string(assert.Must(registered.Encode([]byte(`{"n":"18446744073709551615","parent":{"at":"2020-01-02T12:00:00Z"}}`), nil))))

	for _, c := range []struct{ settings, value, notice string }{
		{"name=typed value.converter.gregor.recursive.schemas=auto", "-1", "field n: this sink gets a uint64"},
		{"name=decimal value.converter.gregor.uint64=decimal", "18446744073709551615", ""},
		{"name=inferred reread=true", "at:2020-01-02", "negative in the inferred columns"},
	} {
		h := f.start(sink, "value.converter=ProtobufConverter value.converter.schema.registry.url="+url, c.settings)
		f.awaitText(f.out, c.value)
		f.Await("the status of "+c.settings, func() bool {
			got := h.Status().Waiting
			return strings.Contains(got, c.notice) && strings.Contains(got, "uint64") == (c.notice != "")
		})
		h.Stop()
	}
}
