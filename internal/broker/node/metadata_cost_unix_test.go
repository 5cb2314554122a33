// SPDX-License-Identifier: Apache-2.0

//go:build unix

package node

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/security/acl"
)

// filledNode is a node whose metadata has the same number of ACLs, quotas, users, tokens and
// settings of groups, and a tenth as many topics.
type filledNode struct {
	*Node
	tb testing.TB
}

func newFilledNode(tb testing.TB, size int) filledNode {
	s, err := config.Load(config.Options{SingleNode: true, Overrides: []string{
		"listeners=PLAINTEXT://127.0.0.1:0", "log.dirs=" + tb.TempDir() + "," + tb.TempDir(),
		"gregor.http.listener=none", "super.users=User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true",
	}})
	if err != nil {
		tb.Fatal(err)
	}
	n := filledNode{New(Config{Settings: s}), tb}
	if err := n.Start(tb.Context()); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(n.Kill)
	const perProposal = 500
	for from := 0; from < size; from += perProposal {
		var records []meta.Record
		for i := from; i < from+perProposal; i++ {
			records = append(records, numberedACL(i), numberedQuota(i), numberedUser(i), numberedToken(i), numberedGroupSetting(i))
		}
		n.submit(records...)
		n.createTopics(from, perProposal/10)
	}
	return n
}

func numberedACL(i int) meta.ACLRecord {
	return meta.ACLRecord{ACL: meta.ACL{
		Resource: int8(acl.Topic), Pattern: int8(acl.Literal), Name: fmt.Sprint("topic-", i),
		Principal: fmt.Sprint("User:", i/10), Host: "*", Operation: int8(acl.Read), Permission: int8(acl.Allow),
	}}
}

func numberedQuota(i int) meta.Record {
	return quotaOf(fmt.Sprint("client-", i), "producer_byte_rate", 1000)
}

func numberedUser(i int) meta.Record {
	return meta.ScramRecord{ScramUser: meta.ScramUser{Name: fmt.Sprint(i), Mechanism: 1}, Scram: meta.Scram{Iterations: 4096}}
}

func numberedToken(i int) meta.Record {
	id := fmt.Sprint(i)
	return meta.TokenRecord{Token: meta.Token{ID: id, Digest: meta.Secret(id), Owner: "User:a", Expires: 1 << 60, MaxExpires: 1 << 60}}
}

func numberedGroupSetting(i int) meta.Record {
	group := meta.Resource{Type: meta.GroupResource, Name: fmt.Sprint(i)}
	return meta.ConfigRecord{Resource: group, Key: "consumer.session.timeout.ms", Value: new("50000")}
}

// submit returns when the node has applied the records.
func (n filledNode) submit(records ...meta.Record) {
	ctx := context.Background()
	version, err := n.control.controller.Submit(ctx, "test", func(*meta.Image) ([]meta.Record, error) { return records, nil })
	if err != nil {
		n.tb.Fatal(err)
	}
	if err := n.quorum.raft.Await(ctx, version); err != nil {
		n.tb.Fatal(err)
	}
}

func (n filledNode) do(req kmsg.Request) {
	before := n.Image().Version()
	resp, err := n.control.client.Do(context.Background(), req)
	if err != nil || n.Image().Version() == before {
		n.tb.Fatalf("%T changed nothing: %+v, %v", req, resp, err)
	}
}

func (n filledNode) createTopics(from, count int) {
	req := kmsg.NewPtrCreateTopicsRequest()
	for i := range count {
		name := fmt.Sprint("topic-", from+i)
		req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1})
	}
	n.do(req)
}

func (n filledNode) set(kind meta.ResourceType, name, key string, value int) {
	n.submit(meta.ConfigRecord{Resource: meta.Resource{Type: kind, Name: name}, Key: key, Value: new(fmt.Sprint(value))})
}

// metadataChanges make one change each. The number i is new with each call.
var metadataChanges = []struct {
	name   string
	change func(n filledNode, i int)
}{
	{"add-acl", func(n filledNode, i int) {
		n.submit(numberedACL(i))
		n.access.Rules.Load().Of("User:0", "127.0.0.1").May(acl.Topic, acl.Read, "other") // because rules are compiled on demand
	}},
	{"add-and-delete-acl", func(n filledNode, i int) {
		entry := numberedACL(i)
		n.submit(entry)
		req := kmsg.NewPtrDeleteACLsRequest()
		req.Filters = []kmsg.DeleteACLsRequestFilter{{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, ResourceName: &entry.Name,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}}
		n.do(req)
	}},
	{"quota", func(n filledNode, i int) { n.submit(numberedQuota(i)) }},
	{"user", func(n filledNode, i int) { n.submit(numberedUser(i)) }},
	{"token", func(n filledNode, i int) { n.submit(numberedToken(i)) }},
	{"group-setting", func(n filledNode, i int) { n.submit(numberedGroupSetting(i)) }},
	{"topic-setting", func(n filledNode, i int) { n.set(meta.TopicResource, "topic-0", "retention.ms", i) }},
	{"telemetry-setting", func(n filledNode, i int) { n.set(meta.ClientMetricsResource, "all", "interval.ms", 1000+i%1000) }},
	{"other-broker-setting", func(n filledNode, i int) { n.set(meta.BrokerResource, "7", "log.retention.ms", i) }},
	{"register-broker", func(n filledNode, i int) {
		n.submit(meta.BrokerRecord{Broker: meta.Broker{ID: 7, Epoch: int64(i), Fenced: true}})
	}},
	{"create-topic", func(n filledNode, i int) { n.createTopics(i, 1) }},
}

// The test counts allocated bytes, which do not depend on the load of the machine. It does not run
// in parallel, because the count is that of the process.
func TestMetadataChangeDoesNotGrowWithTheImage(t *testing.T) {
	const few, many = 500, 5000
	small, large := newFilledNode(t, few), newFilledNode(t, many)
	next := many
	medianBytes := func(n filledNode, change func(filledNode, int)) uint64 {
		var samples []uint64
		for range 11 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			change(n, next)
			runtime.ReadMemStats(&after)
			samples = append(samples, after.TotalAlloc-before.TotalAlloc)
			next++
		}
		slices.Sort(samples)
		return samples[len(samples)/2]
	}
	for _, c := range metadataChanges {
		withFew, withMany := medianBytes(small, c.change), medianBytes(large, c.change)
		if withMany > 2*withFew {
			t.Errorf("%s allocates %d bytes at size %d and %d at size %d, want less than twice as many", c.name, withFew, few, withMany, many)
		}
	}
}

// BenchmarkMetadataChange measures one change, from the controller's decision until the node has applied it.
func BenchmarkMetadataChange(b *testing.B) {
	for _, size := range []int{1000, 50_000} {
		b.Run(fmt.Sprint("size=", size), func(b *testing.B) {
			n, next := newFilledNode(b, size), size
			for _, c := range metadataChanges {
				b.Run(c.name, func(b *testing.B) {
					b.ReportAllocs()
					before := cpuTime()
					for b.Loop() {
						c.change(n, next)
						next++
					}
					b.ReportMetric(float64(cpuTime()-before)/float64(b.N)/1000, "cpu-µs/op")
				})
			}
		})
	}
}
