// SPDX-License-Identifier: Apache-2.0

package console

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func init() {
	const orders, billing = `{"topic":"orders"}`, `{"group":"billing"}`
	fixed := func(examples ...routeExample) func(*fixture) []routeExample {
		return func(*fixture) []routeExample { return examples }
	}
	routeExamples["overview"] = fixed(routeExample{"overview", `{}`, ""})
	routeExamples["frame"] = fixed([]routeExample{
		{"session", `{}`, ""}, {"login", `{"user":"stranger","password":"secret-stranger"}`, ""}, {"logout", `{}`, ""},
		{"session/changes", `{"allow":true}`, ""}, {"status", `{}`, ""}, {"find", `{"text":""}`, ""},
		{"stream", `{"views":[{"route":"topics","input":{},"query":{"count":100}},{"route":"groups","input":{},"query":{"count":100}},{"route":"configs","input":{"kind":"broker","name":"1"}}]}`, ""},
		{"export", `{"route":"topic/partitions","input":{"topic":"orders"},"format":"csv"}`, ""},
	}...)
	routeExamples["topics"] = fixed([]routeExample{
		{"topics", `{}`, ""}, {"topic", orders, ""}, {"topic/partitions", orders, ""}, {"topic/groups", orders, ""},
		{"topic/traffic", orders, ""}, {"topic/latest", orders, ""}, {"topic/producers", orders, ""}, {"topic/create", `{"topic":"new"}`, ""},
		{"topic/grow", `{"topic":"new","partitions":"3"}`, ""}, {"topic/truncate", `{"topic":"new"}`, "new"},
		{"topic/move", `{"topic":"new","replicas":"1"}`, ""}, {"topic/elect", orders, ""}, {"topic/delete", `{"topic":"new"}`, "new"},
	}...)
	routeExamples["configs"] = fixed([]routeExample{
		{"configs", `{"kind":"broker","name":"1"}`, ""}, {"configs/set", `{"kind":"topic","name":"orders","setting":"retention.ms","value":"86400000"}`, ""},
	}...)
	// One node cannot change its quorum; TestCluster does.
	routeExamples["quorum"] = fixed([]routeExample{{"quorum", `{}`, ""}, {"quorum/snapshot", `{}`, ""}, {"quorum/resign", `{"node":1}`, ""}, {"quorum/promote", `{"node":1}`, ""}, {"quorum/remove", `{"node":1}`, "1"}}...)
	routeExamples["groups"] = func(f *fixture) []routeExample {
		f.commit("old", "orders", 1)
		return []routeExample{
			{"groups", `{}`, ""}, {"group", billing, ""}, {"group/partitions", billing, ""}, {"group/members", billing, ""},
			{"group/deliveries", billing, ""}, {"group/rebalances", billing, ""}, {"group/seek", `{"group":"old","to":"end"}`, ""}, {"group/delete", `{"group":"old"}`, ""},
		}
	}
	routeExamples["transactions"] = func(f *fixture) []routeExample {
		f.broker.Topic("invoices", 1)
		f.beginTransaction("billing-7", "invoices")
		return []routeExample{{"transactions", `{}`, ""}, {"transaction/abort", `{"id":"billing-7"}`, ""}}
	}
	routeExamples["brokers"] = func(f *fixture) []routeExample {
		disk := fmt.Sprintf(`{"broker":1,"topic":"orders","path":%q}`, f.diskPath(0))
		return []routeExample{{"brokers", `{}`, ""}, {"broker", `{"broker":1}`, ""}, {"brokers/balance", `{"mode":"leaders"}`, ""}, {"disk/cordon", disk, ""}, {"disk/move", disk, ""}}
	}
}

func (f *fixture) beginTransaction(id, topic string) {
	producer := f.newClient(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	f.check(producer.BeginTransaction())
	f.check(producer.ProduceSync(f.t.Context(), &kgo.Record{Topic: topic}).FirstErr())
}

func (f *fixture) diskPath(i int) string {
	path, err := filepath.Abs(f.console.env.Node.Settings().Broker().LogDirs[i])
	f.check(err)
	return path
}
