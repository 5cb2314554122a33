// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"gregor/broker/brokertest"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/schema/schematest"
	"gregor/internal/service/registry/registrytest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestSimConsumedRecordsAreProducedAsTheyWere(t *testing.T) {
	t.Parallel()
	url := registrytest.Start(t)
	registry := assert.Must(registryclient.New(registryclient.Config{URLs: []string{url}}))
	b := brokertest.Start(t, options("gateway.schema.registry.url="+url)...)
	gateway := startProxy(t, b)
	for seed := range seeds.All(t, 4, 100) {
		for _, c := range schematest.Cases(t, seed) {
			b.Topic(c.Name, 1)
			id := assert.Must(registry.Register(t.Context(), c.Name+"-value", c.Source, false)).ID
			copyThroughGateway(t, b, gateway, c, id)
		}
	}
}

func copyThroughGateway(t *testing.T, b *brokertest.Broker, gateway caller, c schematest.Case, id int) {
	for _, v := range c.Values {
		gateway.want("POST /topics/"+c.Name, fmt.Sprintf(`{"records":[{"value":%s}]}`, assert.Must(json.Marshal(c.Wire(id, v)))), 200)
	}

	format := map[schema.Format]string{schema.Avro: "avro", schema.Protobuf: "protobuf", schema.JSON: "jsonschema"}[c.Format]
	typed := gateway.with("Content-Type: application/vnd.kafka." + format + ".v2+json")
	typed.want("POST /consumers/g", `{"name":"i","auto.offset.reset":"earliest","format":"`+format+`"}`, 200)
	typed.want("POST "+instance+"/assignments", `{"partitions":[{"topic":"`+c.Name+`","partition":0}]}`, 204)
	var consumed []json.RawMessage
	for len(consumed) < len(c.Values) {
		var more []json.RawMessage
		assert.NoError(t, json.Unmarshal([]byte(typed.want(poll, "", 200)), &more))
		consumed = append(consumed, more...)
	}
	typed.want("POST "+instance+"/offsets", fmt.Sprintf(`{"offsets":[%s]}`, consumed[len(consumed)-1]), 200)
	typed.want("DELETE "+instance, "", 204)

	var accepted []schematest.Value
	for i, v := range c.Values {
		status, body := typed.do("POST /topics/"+c.Name, fmt.Sprintf(`{"value_schema_id":%d,"records":[%s]}`, id, consumed[i]))
		if status == http.StatusOK {
			accepted = append(accepted, v)
		} else {
			c.Expect(t, "the gateway", v, nil, errors.New(body))
		}
	}
	copies := stored(t, b, c.Name)[len(c.Values):]
	for i, v := range accepted {
		c.Expect(t, "the gateway", v, []byte(strings.TrimPrefix(copies[i], "=")), nil)
	}
}

func TestFieldsThatTheSchemaLacksAreNamed(t *testing.T) {
	t.Parallel()
	url := registrytest.Start(t)
	registry := assert.Must(registryclient.New(registryclient.Config{URLs: []string{url}}))
	b := brokertest.Start(t, options("gateway.schema.registry.url="+url)...)
	gateway := startProxy(t, b)
	b.Topic("t", 1)
	source := schema.Source{Format: schema.Protobuf, Text: `syntax = "proto3"; message M { int32 n = 1; }`}
	id := assert.Must(registry.Register(t.Context(), "t-value", source, false)).ID
	wire := append([]byte{0, 0, 0, 0, byte(id), 0}, "\x08\x05\x38\x01"...)
	gateway.want("POST /topics/t", fmt.Sprintf(`{"records":[{"value":%s}]}`, assert.Must(json.Marshal(wire))), 200)

	typed := gateway.with("Content-Type: application/vnd.kafka.protobuf.v2+json")
	typed.want("POST /consumers/g", `{"name":"i","auto.offset.reset":"earliest","format":"protobuf"}`, 200)
	typed.want("POST "+instance+"/assignments", `{"partitions":[{"topic":"t","partition":0}]}`, 204)
	var consumed []json.RawMessage
	for len(consumed) == 0 {
		assert.NoError(t, json.Unmarshal([]byte(typed.want(poll, "", 200)), &consumed))
	}
	assert.Equal(t, "the record", string(consumed[0]),
		`{"topic":"t","key":null,"value":{"n":5},"partition":0,"offset":0,"value_unknown_fields":["7"]}`)
	typed.want("POST "+instance+"/offsets", fmt.Sprintf(`{"offsets":[%s]}`, consumed[0]), 200)

	status, body := typed.do("POST /topics/t", fmt.Sprintf(`{"value_schema_id":%d,"records":[%s]}`, id, consumed[0]))
	if status == http.StatusOK || !strings.Contains(body, "lacks the fields 7") {
		t.Errorf("sending it again gives %d %s, want a refusal that names the field 7", status, body)
	}
}
