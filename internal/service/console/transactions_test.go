// SPDX-License-Identifier: Apache-2.0

package console

import (
	"errors"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/client/admin"
	"gregor/internal/service"
)

type clusterOfClient struct {
	service.Cluster
	client *kgo.Client
}

func (c clusterOfClient) ClientOptions(service.Identity) ([]kgo.Opt, error) {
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
	v := f.visitStandalone(ann, map[string]string{settingPrefix + "tolerance.ms": "1"}).withChanges()
	v.expect(http.StatusConflict, "transaction/abort?apply", partition, "typing orders-0")
	v.call("transaction/abort", partition, "may still be running", `"confirm":"orders-0"`)
	v.await("overview", `{}`, "may still be running")
	f.logIn("admin").expect(http.StatusConflict, "transaction/abort", partition, "No transaction hangs")
	v.call("transaction/abort?apply=orders-0", partition, "Aborted")
}

// afterDescribeProducers runs before the client gets the response to that request.
type afterDescribeProducers func()

func (do afterDescribeProducers) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.DescribeProducers.Int16() {
		do()
	}
}

func TestEndedTransactionDoesNotHang(t *testing.T) {
	t.Parallel()
	f := startFixture(t)
	f.broker.Topic("orders", 2)
	ctx, set, producer := t.Context(), kadm.TopicsSet{"orders": {0: {}}}, f.newClient(kgo.TransactionalID("billing"))
	f.check(producer.BeginTransaction())
	f.check(producer.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())

	f.broker.Fail(kmsg.DescribeTransactions, kerr.UnknownServerError, 1)
	if found, err := admin.BlockingTxns(ctx, f.admin, set); err == nil {
		t.Errorf("the coordinator has failed, but got %+v", found)
	}

	observer := f.newClient(kgo.WithHooks(afterDescribeProducers(sync.OnceFunc(func() {
		// The write of the next transaction waits until the commit is complete.
		err := errors.Join(producer.EndTransaction(ctx, kgo.TryCommit), producer.BeginTransaction(),
			producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Partition: 1}).FirstErr())
		if err != nil {
			t.Error(err)
		}
	}))))
	if found, err := admin.BlockingTxns(ctx, kadm.NewClient(observer), set); err != nil || len(found) > 0 {
		t.Errorf("the transaction has ended, but got %+v, %v", found, err)
	}
}

func TestAbortWaitsForANewCoordinator(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it waits until the controller has noticed a failure")
	}
	c := brokertest.StartCluster(t, 3, smallInternalTopics...)
	c.Topic("orders", 1) // The abort needs a leader of this partition, whichever broker is killed.
	first := consoleBeside(t, c.Broker(1))
	first.beginTransaction("billing", "orders")
	found := first.admin.FindTxnCoordinators(t.Context(), "billing")["billing"]
	first.check(found.Err)
	v := consoleBeside(t, c.Broker(found.NodeID%3+1)).visit().withChanges()
	v.await("transactions", `{}`, "billing")
	v.call("transaction/abort", `{"id":"billing"}`)
	c.Broker(found.NodeID).Kill()
	v.refresh()
	v.call("transactions", `{}`, "billing")
	v.call("transaction/abort?apply", `{"id":"billing"}`, "Aborted")
}
