// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/testing/assert"
)

type schemaCase struct {
	name    string
	format  schema.Format
	text    string
	payload []byte
}

// costlyRecords have much JSON, or take long for each byte of it. Each has about n items.
func costlyRecords(n int) []schemaCase {
	array := func(items string) string { return `{"type":"array","items":` + items + `}` }
	items := append(append(binary.AppendVarint(nil, int64(n)), make([]byte, n)...), 0)
	field := func(tag byte, b []byte) []byte {
		return append(binary.AppendUvarint([]byte{tag}, uint64(len(b))), b...)
	}
	long, empties := strings.Repeat("a", 50), bytes.Repeat(field(10, nil), n/2)
	proto := `syntax = "proto3"; import "google/protobuf/any.proto"; message M { repeated Item items = 1; google.protobuf.Any any = 2; repeated E e = 3; }` +
		`enum E { ` + long + ` = 0; } message Item { %s }`
	return []schemaCase{
		{"Avro names", schema.Avro, array(`{"type":"record","name":"R","fields":[{"name":"` + long + `","type":"int"}]}`), items},
		{"Avro decimals", schema.Avro, array(`{"type":"fixed","name":"F","size":1,"logicalType":"decimal","precision":2,"scale":2}`), items},
		{"Protobuf messages", schema.Protobuf, fmt.Sprintf(proto, ""), empties},
		{"Protobuf defaults", schema.Protobuf, fmt.Sprintf(proto, "int32 "+long+" = 1; E e = 2;"), empties},
		{"Protobuf enums", schema.Protobuf, fmt.Sprintf(proto, ""), field(26, make([]byte, n))},
		{"Protobuf numbers", schema.Protobuf, `syntax = "proto3"; message M { repeated int32 n = 1; }`, field(10, make([]byte, n))},
		{"Protobuf Any", schema.Protobuf, fmt.Sprintf(proto, "E e = 1;"), field(18, append(field(18, empties), field(10, []byte("x/M"))...))},
	}
}

func (c schemaCase) decoder(t testing.TB) func() Data {
	s, err := schema.Parse(schema.Source{Format: c.format, Text: c.text}, nil)
	if err != nil {
		t.Fatal(err)
	}
	d := &Decoder{Split: func(_ string, data, _ []byte) (registryclient.Value, error) {
		return registryclient.Value{Registered: registryclient.Registered{Schema: s}, Payload: data[5:]}, nil
	}}
	r := &kgo.Record{Value: append([]byte{0, 0, 0, 0, 1}, c.payload...)}
	return func() Data { return d.Value(r) }
}

func TestJSONOfASchemaIsBounded(t *testing.T) {
	for _, c := range costlyRecords(1000) {
		if d := c.decoder(t)(); d.Format != Schema {
			t.Errorf("%s, small: %v", c.name, d.Problem)
		}
	}
	for _, c := range costlyRecords(1_000_000) {
		if d := c.decoder(t)(); !strings.Contains(fmt.Sprint(d.Problem), "as JSON") {
			t.Errorf("%s: got %d bytes and the problem %v", c.name, len(d.Bytes), d.Problem)
		}
	}
}

// A registry that hangs takes the whole timeout of each request, and a topic can have many schemas.
func TestAFailedRegistryIsNotAskedForFurtherSchemas(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) > 1 {
			w.WriteHeader(http.StatusGatewayTimeout)
		}
		fmt.Fprint(w, `{"schema":"\"int\""}`)
	}))
	defer server.Close()
	var d Decoder
	d.UseRegistry(t.Context(), assert.Must(registryclient.New(registryclient.Config{URLs: []string{server.URL}})))

	for _, id := range []byte{1, 2, 3, 4, 2, 1} {
		got := d.Value(&kgo.Record{Value: []byte{0, 0, 0, 0, id, 14}})
		if isKnown := id == 1; isKnown != (got.String() == "7") || isKnown != (got.Problem == nil) {
			t.Errorf("schema %d gives %s and the problem %v; want 7 for the known schema, and a problem for the others", id, got, got.Problem)
		}
	}
	assert.Equal(t, "the requests", requests.Load(), 2)
}

func BenchmarkCostlyRecords(b *testing.B) {
	for _, n := range []int{100_000, 250_000, 500_000, 4_000_000} {
		for _, c := range costlyRecords(n) {
			b.Run(fmt.Sprint(c.name, " ", n), func(b *testing.B) {
				decode, d := c.decoder(b), Data{}
				for b.Loop() {
					d = decode()
				}
				if d.IsJSON {
					b.ReportMetric(float64(len(d.Bytes))/1e6, "MB-JSON")
				}
			})
		}
	}
}

func TestSchemaIsAskedForByTheSubjectOfEachTopic(t *testing.T) {
	var asked []string
	d := &Decoder{Split: func(subject string, _, _ []byte) (registryclient.Value, error) {
		asked = append(asked, subject)
		return registryclient.Value{}, schema.ErrNoID
	}}
	data := []byte{0, 0, 0, 0, 1, 2}
	for _, topic := range []string{"a", "b", "a"} {
		d.Key(&kgo.Record{Topic: topic, Key: data})
		d.Value(&kgo.Record{Topic: topic, Value: data})
	}
	if want := []string{"a-key", "a-value", "b-key", "b-value"}; !slices.Equal(asked, want) {
		t.Errorf("asked for %q, want %q", asked, want)
	}
}
