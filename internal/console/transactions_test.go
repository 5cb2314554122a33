// SPDX-License-Identifier: Apache-2.0

package console

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/service"
)

// visitApart opens a standalone console that connects like the client.
func (f *fixture) visitApart(cl *kgo.Client, settings map[string]string) *visitor {
	env, err := service.Apart("console", settings, map[string]string{"bootstrap.servers": f.broker.Addr()}, nil)
	f.check(err)
	env.Cluster = clusterOfClient{env.Cluster, cl}
	apart := *f
	apart.console, err = New(env)
	f.check(err)
	server := httptest.NewServer(apart.console)
	f.t.Cleanup(func() { apart.console.Close(); server.Close() })
	apart.url = server.URL
	return apart.visit()
}

type clusterOfClient struct {
	service.Cluster
	client *kgo.Client
}

func (c clusterOfClient) ClientOptions(service.Person) ([]kgo.Opt, error) {
	return c.client.Opts(), nil
}

// To a user who may not describe its id, a running transaction looks like a hanging one.
func TestStandaloneAbortOfHangingNeedsConfirmation(t *testing.T) {
	t.Parallel()
	f := startSecured(t)
	f.broker.Topic("orders", 1)
	ann := f.broker.User("ann")
	f.grant("ann", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders")
	f.grant("ann", kmsg.ACLOperationAll, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	f.beginTransaction("billing", "orders")
	const partition = `{"topic":"orders"}`
	v := f.visitApart(ann, map[string]string{settingPrefix + "tolerance.ms": "1"}).withChanges()
	v.expect(http.StatusConflict, "transaction/abort?apply", partition, "typing orders-0")
	v.call("transaction/abort", partition, "may not describe", `"confirm":"orders-0"`)
	v.await("overview", `{}`, "may not describe")
	f.logIn("admin").expect(http.StatusConflict, "transaction/abort", partition, "No transaction hangs")
	v.call("transaction/abort?apply=orders-0", partition, "Aborted")
}
