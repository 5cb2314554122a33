// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
)

// A transaction is hanging only if its coordinator does not know it, not if the coordinator fails to tell.
func TestFindHangingDoesNotReportARunningTransaction(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.Override("transaction.state.log.num.partitions=1"))
	b.Topic("orders", 1)
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.TransactionalID("billing"), kgo.TransactionTimeout(5*time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	// The negative timeout makes every open transaction overdue.
	args := []string{"--bootstrap-server", b.Addr(), "find-hanging", "--topic", "orders", "--max-transaction-timeout", "-1"}
	out, complaints, status := run(t, "kafka-transactions", args...)
	if status != 0 || strings.Contains(out, "orders") {
		t.Errorf("with a working coordinator: status %d, want 0 and no rows:\n%s%s", status, out, complaints)
	}
	b.Fail(kmsg.DescribeTransactions, kerr.UnknownServerError, -1)
	out, complaints, status = run(t, "kafka-transactions", args...)
	if status != 1 || !strings.Contains(complaints, "Failed to describe 1 transactions") {
		t.Errorf("with a failing coordinator: status %d, want 1 and a complaint:\n%s%s", status, out, complaints)
	}
}
