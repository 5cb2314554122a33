// SPDX-License-Identifier: Apache-2.0

package registry_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	resource "go.opentelemetry.io/proto/otlp/resource/v1"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/registry/registrytest"
	"gregor/internal/testing/assert"
	"gregor/streams"
	"gregor/streams/registry"
	"gregor/streams/streamstest"
)

type Order struct {
	ID int32 `avro:"id" json:"id"`
}

type orderV2 struct {
	ID   int64  `avro:"id"`
	Note string `avro:"note"`
}

const orderV2Schema = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"note","type":"string","default":"none"}]}`

func connect(t *testing.T, c registry.Config) (*registry.Registry, *registryclient.Client) {
	c.URLs = []string{registrytest.Start(t)}
	return assert.Must(registry.New(c)), assert.Must(registryclient.New(registryclient.Config{URLs: c.URLs}))
}

func TestTopologyReadsOlderAvroVersions(t *testing.T) {
	r, judge := connect(t, registry.Config{})
	topology := streams.New("orders")
	streams.Use(topology, registry.Avro[orderV2](r, orderV2Schema))
	streams.From[string, orderV2](topology, "in").To("out")
	d := streamstest.New(t, topology)
	streamstest.Topic[[]byte, []byte](d, "in").Send([]byte("k"),
		assert.Must(registry.Avro[Order](r, "").At("in", false).Append(nil, Order{7})))
	if got := streamstest.Latest[string, orderV2](d, "out")["k"]; got != (orderV2{7, "none"}) {
		t.Errorf("got %+v", got)
	}
	assert.Must(judge.Version(t.Context(), "out-value", 1))
}

func TestIDIsReadInTheContextOfItsSubject(t *testing.T) {
	r, judge := connect(t, registry.Config{})
	for context, kind := range map[string]string{"": "string", ":.shop:": "long"} {
		part := `{"type":"record","name":"P","fields":[{"name":"n","type":"` + kind + `"}]}`
		assert.Must(judge.Register(t.Context(), context+"part", schema.Source{Text: part}, false))
		source := schema.Source{Text: `"P"`, References: []schema.Reference{{Name: "P", Subject: "part", Version: 1}}}
		assert.Must(judge.Register(t.Context(), context+kind+"-value", source, false))
	}
	serde := registry.Avro[map[string]any](r, `{"type":"record","name":"P","fields":[{"name":"n","type":["long","string"]}]}`)
	for topic, want := range map[string]any{"string": "", "long": int64(0)} {
		if got, err := serde.At(topic, false).Decode([]byte{0, 0, 0, 0, 2, 0}); err != nil || got["n"] != want {
			t.Errorf("topic %s: %#v, %v; want %#v", topic, got, err, want)
		}
	}
}

// roundTrip also has the registry's own decoder read the data.
func roundTrip[T any](t *testing.T, judge *registryclient.Client, serde streams.TopicSerde[T], v T, subject, want string) {
	t.Helper()
	bound := serde.At("t", false)
	data := assert.Must(bound.Append(nil, assert.Must(bound.Decode(assert.Must(bound.Append(nil, v))))))
	value := assert.Must(judge.Split(t.Context(), data, nil))
	if got := assert.Must(value.JSON(schema.Plain)); !strings.Contains(string(got), want) ||
		value.ID != assert.Must(judge.Version(t.Context(), subject, 1)).ID {
		t.Errorf("%s: %s with id %d", subject, got, value.ID)
	}
	for _, size := range []int{0, 5, len(data) - 1} {
		if _, err := bound.Decode(data[:size]); err == nil {
			t.Errorf("%s: %d bytes are accepted", subject, size)
		}
	}
}

func TestFormatsAndReferences(t *testing.T) {
	r, judge := connect(t, registry.Config{Subject: registry.TopicRecordName})
	roundTrip(t, judge, registry.Proto[*resource.Resource](r), &resource.Resource{DroppedAttributesCount: 3},
		"t-opentelemetry.proto.resource.v1.Resource", `_count":3`)
	roundTrip(t, judge, registry.Proto[*wrapperspb.StringValue](r), wrapperspb.String("x"), "t-google.protobuf.StringValue", `"x"`)
	roundTrip(t, judge, registry.Avro[Order](r, ""), Order{1}, "t-Order", `{"id":1}`)
	roundTrip(t, judge, registry.Avro[[]Order](r, `{"type":"array","items":"Order"}`,
		registry.Reference{Name: "Order", Subject: "t-Order", Version: 1}), []Order{{1}}, "t-", `[{"id":1}]`)

	assert.Must(judge.Register(t.Context(), "id", schema.Source{Format: schema.JSON, Text: `{"minimum":1}`}, false))
	serde := registry.JSON[Order](r, `{"title":"J","properties":{"id":{"$ref":"id.json"}}}`, registry.Reference{Name: "id.json", Subject: "id", Version: 1})
	roundTrip(t, judge, serde, Order{1}, "t-J", `{"id":1}`)
	if _, err := serde.At("t", false).Append(nil, Order{0}); err == nil {
		t.Error("an invalid value is written")
	}
}

func TestBytesAreReadWithAndWithoutTheirLength(t *testing.T) {
	r, _ := connect(t, registry.Config{})
	serde := registry.Avro[[]byte](r, `"bytes"`).At("t", true)
	written := assert.Must(serde.Append(nil, []byte("abc")))
	assert.Equal(t, "the key of release 0.4", string(written[5:]), "\x06abc")

	for _, payload := range []string{"abc", "\x06abc"} {
		got, err := serde.Decode(append(written[:5:5], payload...))
		assert.Result(t, payload, string(got), err, "abc")
	}
}

func TestSubjectStrategies(t *testing.T) {
	for _, c := range []struct {
		strategy registry.Strategy
		key      bool
		subject  string
	}{{registry.TopicName, true, "t-key"}, {registry.TopicName, false, "t-value"}, {registry.RecordName, true, "Order"}, {registry.RecordName, false, "Order"}} {
		r, judge := connect(t, registry.Config{Subject: c.strategy})
		assert.Must(registry.Avro[Order](r, "").At("t", c.key).Append(nil, Order{1}))
		if _, err := judge.Version(t.Context(), c.subject, 1); err != nil {
			t.Errorf("%s: %v", c.subject, err)
		}
	}
	r, _ := connect(t, registry.Config{Subject: registry.RecordName})
	if _, err := registry.JSON[Order](r, `{}`).At("t", false).Append(nil, Order{1}); err == nil ||
		!strings.Contains(err.Error(), "a name or title") {
		t.Errorf("a schema without a title: %v", err)
	}
}

func TestLookupOnly(t *testing.T) {
	r, judge := connect(t, registry.Config{LookupOnly: true})
	serde := registry.Avro[string](r, `"string"`).At("t", true)
	if _, err := serde.Append(nil, "a"); err == nil || errors.Is(err, registry.ErrUnavailable) {
		t.Errorf("before the schema is registered: %v", err)
	}
	assert.Must(judge.Register(t.Context(), "t-key", schema.Source{Text: `"string"`}, false))
	assert.Must(serde.Append(nil, "a"))
}

func TestUnavailableRegistry(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer server.Close()
	r := assert.Must(registry.New(registry.Config{URLs: []string{server.URL}, Timeout: 50 * time.Millisecond}))
	if _, err := registry.Avro[Order](r, "").Decode([]byte{0, 0, 0, 0, 1, 2}); !errors.Is(err, registry.ErrUnavailable) {
		t.Error(err)
	}
}
