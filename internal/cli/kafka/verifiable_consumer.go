// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
)

func verifiableConsumerArguments() *arguments {
	a := newArguments("verifiable-consumer", "Consumes a topic and says, as JSON, what happens: rebalances, records, commits.")
	a.exclusiveNeeded(a.store("--bootstrap-server").as("bootstrapServer").need().about("Brokers: host:port with commas between."))
	a.store("--topic").need().about("The topic to read.")
	a.store("--group-protocol").as("groupProtocol").def("classic").about("classic or consumer.")
	a.store("--group-remote-assignor").as("groupRemoteAssignor").about("The broker's assignor, with the consumer protocol.")
	a.store("--group-id").as("groupId").need().about("The consumer group.")
	a.store("--group-instance-id").as("groupInstanceId").about("The name of a static member.")
	a.store("--max-messages").as("maxMessages").number().def("-1").about("How many; -1 for no end.")
	a.store("--session-timeout").as("sessionTimeout").number().about("session.timeout.ms")
	a.toggle("--verbose").about("A line for each record.")
	a.toggle("--enable-autocommit").as("useAutoCommit").about("Commit in the background.")
	a.store("--close-timeout").as("closeTimeout").number().def("30000").about("Milliseconds that the last commit and leaving the group may take.")
	a.store("--reset-policy").as("resetPolicy").def("earliest").about("earliest, latest or none.")
	a.store("--assignment-strategy").as("assignmentStrategy").def("org.apache.kafka.clients.consumer.RangeAssignor").about("The assignor's class.")
	a.store("--consumer.config").as("consumer.config").about("(Deprecated) old name of --command-config.")
	a.store("--command-config").as("commandConfigFile").about("File of consumer configurations.")
	return a
}

func runVerifiableConsumer(ctx context.Context, e *Env, args []string) error {
	a := verifiableConsumerArguments()
	ns, err := parseEmptyIsHelp(a, e, args)
	if err != nil {
		return err
	}
	p, err := configFile(e, a, ns, "consumer.config")
	if err != nil {
		return err
	}
	p["group.protocol"] = ns.get("groupProtocol")
	p["partition.assignment.strategy"] = ns.get("assignmentStrategy")
	for name, dest := range map[string]string{"session.timeout.ms": "sessionTimeout", "group.instance.id": "groupInstanceId", "group.remote.assignor": "groupRemoteAssignor"} {
		if ns.has(dest) {
			p[name] = ns.get(dest)
		}
	}
	p["bootstrap.servers"], p["group.id"], p["auto.offset.reset"] = ns.get("bootstrapServer"), ns.get("groupId"), ns.get("resetPolicy")
	auto := ns.on("useAutoCommit")
	p["enable.auto.commit"] = fmt.Sprint(auto)
	opts, positions, err := p.ConsumerOptions(e.Err)
	if err != nil {
		return err
	}
	out := &events{env: e}
	list := func(m map[string][]int32) member {
		all := []any{}
		for t, ps := range m {
			for _, n := range ps {
				all = append(all, ordered{{"topic", t}, {"partition", n}})
			}
		}
		return member{"partitions", all}
	}
	type callback = func(context.Context, *kgo.Client, map[string][]int32)
	tell := func(name string, first callback) callback {
		return func(ctx context.Context, cl *kgo.Client, m map[string][]int32) {
			first(ctx, cl, m)
			out.say(name, list(m))
		}
	}
	opts = append(opts, kgo.ConsumeTopics(ns.get("topic")),
		kgo.OnPartitionsAssigned(tell("partitions_assigned", positions.Assigned)),
		kgo.OnPartitionsRevoked(tell("partitions_revoked", positions.Revoked)), kgo.OnPartitionsLost(tell("partitions_revoked", positions.Lost)))
	out.say("startup_complete")
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return failf("%s", err)
	}
	limit, count := ns.int("maxMessages"), int64(0)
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
			if ns.on("verbose") {
				for _, r := range f.Records {
					out.say("record_data", member{"key", textOrNil(r.Key)}, member{"value", textOrNil(r.Value)}, member{"topic", r.Topic}, member{"partition", r.Partition}, member{"offset", r.Offset})
				}
			}
			parts = append(parts, ordered{{"topic", f.Topic}, {"partition", f.Partition}, {"count", len(f.Records)}, {"minOffset", first.Offset}, {"maxOffset", last.Offset}})
			commits = append(commits, ordered{{"topic", f.Topic}, {"partition", f.Partition}, {"offset", last.Offset + 1}})
			got += len(f.Records)
		})
		if got == 0 {
			continue
		}
		count += int64(got)
		out.say("records_consumed", member{"count", got}, member{"partitions", parts})
		if !auto {
			if err := cl.CommitRecords(ctx, fetches.Records()...); err != nil {
				out.say("offsets_committed", member{"offsets", commits}, member{"error", client.WithMessage(err, nil).Error()}, member{"success", false})
			} else {
				out.say("offsets_committed", member{"offsets", commits}, member{"success", true})
			}
		}
	}
	signalled := ctx.Err() != nil
	if signalled {
		out.say("shutdown_requested")
	}
	end, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Duration(ns.int("closeTimeout"))*time.Millisecond)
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
