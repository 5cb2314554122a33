// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/broker/brokertest"
	"gregor/internal/cli/command"
	"gregor/internal/cli/schemas"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/registry/registrytest"
)

func TestSchemaCommands(t *testing.T) {
	t.Parallel()
	address := registrytest.Start(t)
	const enum = `{"type":"enum","name":"E","symbols":["A"]}`
	for _, c := range []struct {
		command, in string
		status      int
		want        string
	}{
		{"list --json", "", 0, "[]"},
		{"register e -", "\ufeff" + enum + "\r\n", 0, "e version 1 has id 1 (AVRO)"},
		{"register e - --json", "\xff\xfe" + strings.Join(strings.Split(enum, ""), "\x00") + "\x00", 0, `"id": 1`},
		{"register e -", "\"caf\xe9\"", 1, "UTF-8"},
		{"register e -", "/* a \"licence\n*/" + enum + " // note", 0, "e version 1 has id 1 (AVRO)"},
		{"check new -", `{"$id":"http://a/*\"//"}`, 0, "compatible"},
		{"check new -", `{"name":"Untyped","fields":[]}`, 1, "Invalid schema"},
		{"register u - --reference E=e", `["null","E"]`, 0, "id 2"},
		{"register a/p -", "// note\rmessage M {}", 0, "PROTOBUF"},
		{"register j -", `{"type":"object"}`, 0, "JSON"},
		{"get a/p", "", 0, "// note\nmessage M {}"},
		{"get --id 2 --json", "", 0, `"subject": "e"`},
		{"get", "", 2, "either"},
		{"validate u -", `"A"`, 0, "valid"},
		{"validate j - --json", `[]`, 1, "expected object, found array"},
		{"check e -", `"int"`, 1, "TYPE_MISMATCH"},
		{"compatibility e --set none", "", 0, "NONE"},
		{"check e - --json", `"int"`, 0, `"compatible": true`},
		{"compatibility e --reset", "", 0, "BACKWARD"},
		{"delete e", "", 1, "references"},
		{"delete j --version=", "", 2, "positive number"},
		{"delete j --version 1", "", 0, "deleted 1 version of j"},
		{"list j", "", 1, "does not exist"},
		{"list j --deleted", "", 0, "deleted"},
		{"mode --set readonly", "", 0, "READONLY"},
	} {
		var out strings.Builder
		status := Main(t.Context(), strings.Fields("gregor schema -r "+address+" "+c.command),
			&Env{In: strings.NewReader(c.in), Out: &out, Err: &out})
		if status != c.status || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: status %d, %q; want %d, %q", c.command, status, &out, c.status, c.want)
		}
	}
}

func TestWaitForARegistryIsExplainedByItsOwnCluster(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.Override("offsets.topic.replication.factor=3"))
	c := schemas.RegistryConnection{Connection: *(&command.Connection{Env: &Env{}, Brokers: b.Addr()}).Quiet()}
	cl, err := c.NewClient()
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	own, err := kadm.NewClient(cl).BrokerMetadata(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for cluster, want := range map[string]bool{own.Cluster: true, "another": false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"scope":{"clusters":{"kafka-cluster":%q}}}`, cluster)
		}))
		t.Cleanup(server.Close)
		r, err := registryclient.New(registryclient.Config{URLs: []string{server.URL}})
		if err != nil {
			t.Fatal(err)
		}
		if got := c.RegistryObstacle(t.Context(), r); strings.Contains(got, "offsets.topic.replication.factor is 3") != want {
			t.Errorf("a registry of the cluster %s waits because of %q, want the factor: %v", cluster, got, want)
		}
	}
}
