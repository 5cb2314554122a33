// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

func verifiableConsumerArguments() *java.Arguments {
	a := java.NewArguments("verifiable-consumer", "Consumes a topic and says, as JSON, what happens: rebalances, records, commits.")
	a.RequireOneOf(a.Store("--bootstrap-server").Dest("bootstrapServer").Required().Help("Brokers: host:port with commas between."))
	a.Store("--topic").Required().Help("The topic to read.")
	a.Store("--group-protocol").Dest("groupProtocol").Default("classic").Help("classic or consumer.")
	a.Store("--group-remote-assignor").Dest("groupRemoteAssignor").Help("The broker's assignor, with the consumer protocol.")
	a.Store("--group-id").Dest("groupId").Required().Help("The consumer group.")
	a.Store("--group-instance-id").Dest("groupInstanceId").Help("The name of a static member.")
	a.Store("--max-messages").Dest("maxMessages").Integer().Default("-1").Help("How many; -1 for no end.")
	a.Store("--session-timeout").Dest("sessionTimeout").Integer().Help("session.timeout.ms")
	a.Toggle("--verbose").Help("A line for each record.")
	a.Toggle("--enable-autocommit").Dest("useAutoCommit").Help("Commit in the background.")
	a.Store("--close-timeout").Dest("closeTimeout").Integer().Default("30000").Help("Milliseconds that the last commit and leaving the group may take.")
	a.Store("--reset-policy").Dest("resetPolicy").Default("earliest").Help("earliest, latest or none.")
	a.Store("--assignment-strategy").Dest("assignmentStrategy").Default("org.apache.kafka.clients.consumer.RangeAssignor").Help("The assignor's class.")
	a.Store("--consumer.config").Dest("consumer.config").Help("(Deprecated) old name of --command-config.")
	a.Store("--command-config").Dest("commandConfigFile").Help("File of consumer configurations.")
	return a
}

func runVerifiableConsumer(ctx context.Context, e *Env, args []string) error {
	a := verifiableConsumerArguments()
	ns, err := a.ParseEmptyIsHelp(e.Out, args)
	if err != nil {
		return err
	}
	p, err := configFile(e, a, ns, "consumer.config")
	if err != nil {
		return err
	}
	p["group.protocol"] = ns.Get("groupProtocol")
	p["partition.assignment.strategy"] = ns.Get("assignmentStrategy")
	for name, dest := range map[string]string{"session.timeout.ms": "sessionTimeout", "group.instance.id": "groupInstanceId", "group.remote.assignor": "groupRemoteAssignor"} {
		if ns.Has(dest) {
			p[name] = ns.Get(dest)
		}
	}
	p["bootstrap.servers"], p["group.id"], p["auto.offset.reset"] = ns.Get("bootstrapServer"), ns.Get("groupId"), ns.Get("resetPolicy")
	auto := ns.On("useAutoCommit")
	p["enable.auto.commit"] = fmt.Sprint(auto)
	opts, positions, err := p.ConsumerOptions(e.Err)
	if err != nil {
		return err
	}
	out := &events{env: e}
	list := func(m map[string][]int32) java.Member {
		all := []any{}
		for t, ps := range m {
			for _, n := range ps {
				all = append(all, java.Object{{"topic", t}, {"partition", n}})
			}
		}
		return java.Member{"partitions", all}
	}
	type callback = func(context.Context, *kgo.Client, map[string][]int32)
	tell := func(name string, first callback) callback {
		return func(ctx context.Context, cl *kgo.Client, m map[string][]int32) {
			first(ctx, cl, m)
			out.say(name, list(m))
		}
	}
	opts = append(opts, kgo.ConsumeTopics(ns.Get("topic")),
		kgo.OnPartitionsAssigned(tell("partitions_assigned", positions.Assigned)),
		kgo.OnPartitionsRevoked(tell("partitions_revoked", positions.Revoked)), kgo.OnPartitionsLost(tell("partitions_revoked", positions.Lost)))
	out.say("startup_complete")
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return java.Failf("%s", err)
	}
	limit, count := ns.Int("maxMessages"), int64(0)
	for (limit < 0 || count < limit) && ctx.Err() == nil {
		n := 500
		if limit >= 0 {
			n = int(min(500, limit-count))
		}
		poll, cancel := context.WithTimeout(ctx, maxPollWait)
		fetches := cl.PollRecords(poll, n)
		cancel()
		if ctx.Err() != nil {
			break
		}
		fetches.EachError(func(t string, p int32, err error) {
			if !client.IsTransient(err) {
				e.warnf("%s-%d: %s", t, p, err)
			}
		})
		positions.CommitDue(ctx, cl)
		parts, commits, got := []any{}, []any{}, 0
		fetches.EachPartition(func(f kgo.FetchTopicPartition) {
			f.Records = slices.DeleteFunc(f.Records, func(r *kgo.Record) bool { return !positions.Read(r) })
			if len(f.Records) == 0 {
				return
			}
			first, last := f.Records[0], f.Records[len(f.Records)-1]
			if ns.On("verbose") {
				for _, r := range f.Records {
					out.say("record_data", java.Member{"key", textOrNil(r.Key)}, java.Member{"value", textOrNil(r.Value)}, java.Member{"topic", r.Topic}, java.Member{"partition", r.Partition}, java.Member{"offset", r.Offset})
				}
			}
			parts = append(parts, java.Object{{"topic", f.Topic}, {"partition", f.Partition}, {"count", len(f.Records)}, {"minOffset", first.Offset}, {"maxOffset", last.Offset}})
			commits = append(commits, java.Object{{"topic", f.Topic}, {"partition", f.Partition}, {"offset", last.Offset + 1}})
			got += len(f.Records)
		})
		if got == 0 {
			continue
		}
		count += int64(got)
		out.say("records_consumed", java.Member{"count", got}, java.Member{"partitions", parts})
		if !auto {
			if err := cl.CommitRecords(ctx, fetches.Records()...); err != nil {
				out.say("offsets_committed", java.Member{"offsets", commits}, java.Member{"error", client.WithMessage(err, nil).Error()}, java.Member{"success", false})
			} else {
				out.say("offsets_committed", java.Member{"offsets", commits}, java.Member{"success", true})
			}
		}
	}
	signalled := ctx.Err() != nil
	if signalled {
		out.say("shutdown_requested")
	}
	end, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Duration(ns.Int("closeTimeout"))*time.Millisecond)
	defer cancel()
	if err := cmp.Or(positions.Commit(end, cl), cl.LeaveGroupContext(end)); err != nil {
		e.warnf("%s", err)
	}
	cl.Close()
	out.say("shutdown_complete")
	if !signalled {
		out.say("shutdown_requested") // Kafka's tool says it last where it ends by itself
	}
	return nil
}

func textOrNil(b []byte) any {
	if b == nil {
		return nil
	}
	return string(b)
}
