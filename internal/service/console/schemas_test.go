// SPDX-License-Identifier: Apache-2.0

package console

import (
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/service/registry/registrytest"
)

func TestSchemaVersions(t *testing.T) {
	t.Parallel()
	address := registrytest.Start(t)
	v := startFixture(t, brokertest.Override("gregor.console.registry.url="+address)).visit().withChanges()
	const second = `{"subject":"a/b.proto","schema":"\"string\"","level":"NONE"}`
	v.expect(http.StatusBadRequest, "schema/register", `{"subject":"a","schema":"{"}`)
	v.expect(http.StatusBadRequest, "schema/compatibility?apply", `{"level":"NONE"}`)
	v.call("schema/register?apply", `{"subject":"a/b.proto","schema":"\ufeff\"int\"\r\n"}`)
	v.expect(http.StatusBadRequest, "schema/register", second, "would refuse")
	resp, err := v.http.Post(address+"/subjects/a%2Fb.proto/versions", "application/json", strings.NewReader(`{"schema":"\"string\""}`))
	v.check(err)
	v.check(resp.Body.Close())
	v.await("overview", `{}`, "schema_refused", "new schema for a/b.proto", "1 attempt")
	v.call("schema/compatibility?apply", second, "from BACKWARD to NONE")
	v.call("schema/register?apply", second)
	v.call("schema/delete?apply", `{"subject":"a/b.proto","version":1}`)
	v.call("schema", second, `"versions":[2]`, "AVRO", "NONE")
}

func TestRefusedRecordsAreACause(t *testing.T) {
	t.Parallel()
	f := startFixture(t)
	_, err := f.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"confluent.value.schema.validation": new("true")}, "orders")
	f.check(err)
	f.broker.Services().SetSchemaChecker(refusingChecker{})
	f.client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"})
	f.visit().await("overview", `{}`, "schema_refused", "Topic orders refuses")
}

type refusingChecker struct{}

func (refusingChecker) Check(string, config.SchemaChecks, batch.View) error {
	return &batch.RecordErrors{}
}
