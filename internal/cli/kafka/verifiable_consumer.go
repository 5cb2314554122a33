// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/bounded"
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
	p, err := verifiableConsumerProperties(e, a, ns)
	if err != nil {
		return err
	}
	opts, positions, err := p.ConsumerOptions(e.Err)
	if err != nil {
		return err
	}
	v := &verifiableConsumer{events: &events{env: e}, positions: positions, verbose: ns.On("verbose"), autoCommit: ns.On("useAutoCommit")}
	opts = append(opts, kgo.ConsumeTopics(ns.Get("topic")),
		kgo.OnPartitionsAssigned(v.reporting("partitions_assigned", positions.Assigned)),
		kgo.OnPartitionsRevoked(v.reporting("partitions_revoked", positions.Revoked)),
		kgo.OnPartitionsLost(v.reporting("partitions_revoked", positions.Lost)))
	v.say("startup_complete")
	if v.cl, err = bounded.NewClient(opts...); err != nil {
		return java.Failf("%s", err)
	}
	v.consume(ctx, ns.Int("maxMessages"))
	v.shutDown(ctx, time.Duration(ns.Int("closeTimeout"))*time.Millisecond)
	return nil
}

func verifiableConsumerProperties(e *Env, a *java.Arguments, ns *java.Namespace) (client.Properties, error) {
	p, err := configFile(e, a, ns, "consumer.config")
	if err != nil {
		return nil, err
	}
	p["group.protocol"] = ns.Get("groupProtocol")
	p["partition.assignment.strategy"] = ns.Get("assignmentStrategy")
	for name, dest := range map[string]string{
		"session.timeout.ms": "sessionTimeout", "group.instance.id": "groupInstanceId", "group.remote.assignor": "groupRemoteAssignor",
	} {
		if ns.Has(dest) {
			p[name] = ns.Get(dest)
		}
	}
	p["bootstrap.servers"] = ns.Get("bootstrapServer")
	p["group.id"] = ns.Get("groupId")
	p["auto.offset.reset"] = ns.Get("resetPolicy")
	p["enable.auto.commit"] = strconv.FormatBool(ns.On("useAutoCommit"))
	return p, nil
}

// verifiableConsumer prints the events of VerifiableConsumer.java.
type verifiableConsumer struct {
	*events
	cl                  *kgo.Client
	positions           *client.Positions
	verbose, autoCommit bool
}

type rebalanceCallback = func(context.Context, *kgo.Client, map[string][]int32)

// reporting returns a callback that calls first, and then prints an event with the partitions.
func (v *verifiableConsumer) reporting(event string, first rebalanceCallback) rebalanceCallback {
	return func(ctx context.Context, cl *kgo.Client, assignment map[string][]int32) {
		first(ctx, cl, assignment)
		list := []java.Object{}
		for topic, partitions := range assignment {
			for _, p := range partitions {
				list = append(list, java.Object{{"topic", topic}, {"partition", p}})
			}
		}
		v.say(event, java.Member{"partitions", list})
	}
}

// consume polls until it has got limit records, if that is not negative, or until ctx ends.
func (v *verifiableConsumer) consume(ctx context.Context, limit int64) {
	count := int64(0)
	for (limit < 0 || count < limit) && ctx.Err() == nil {
		n := 500
		if limit >= 0 {
			n = int(min(500, limit-count))
		}
		poll, cancel := context.WithTimeout(ctx, maxPollWait)
		fetches := bounded.Poll(poll, v.cl, n)
		cancel()
		if ctx.Err() != nil {
			break
		}
		fetches.EachError(func(t string, p int32, err error) {
			if !client.IsTransient(err) {
				v.env.warnf("%s-%d: %s", t, p, err)
			}
		})
		v.positions.CommitDue(ctx, v.cl)
		count += int64(v.process(ctx, fetches))
	}
}

// process reports and commits the records of one poll, and returns their number.
func (v *verifiableConsumer) process(ctx context.Context, fetches kgo.Fetches) (count int) {
	var consumed, commits []java.Object
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		records := slices.DeleteFunc(slices.Clone(f.Records), func(r *kgo.Record) bool { return !v.positions.Read(r) })
		if len(records) == 0 {
			return
		}
		if v.verbose {
			for _, r := range records {
				v.sayRecord(r)
			}
		}
		first, last := records[0].Offset, records[len(records)-1].Offset
		consumed = append(consumed, java.Object{
			{"topic", f.Topic}, {"partition", f.Partition}, {"count", len(records)}, {"minOffset", first}, {"maxOffset", last},
		})
		commits = append(commits, java.Object{{"topic", f.Topic}, {"partition", f.Partition}, {"offset", last + 1}})
		count += len(records)
	})
	if count == 0 {
		return 0
	}
	v.say("records_consumed", java.Member{"count", count}, java.Member{"partitions", consumed})
	if v.autoCommit {
		return count
	}
	result := java.Object{{"offsets", commits}}
	err := v.cl.CommitRecords(ctx, fetches.Records()...)
	if err != nil {
		result = append(result, java.Member{"error", client.WithMessage(err, nil).Error()})
	}
	v.say("offsets_committed", append(result, java.Member{"success", err == nil})...)
	return count
}

// shutDown commits, leaves the group and closes the client.
func (v *verifiableConsumer) shutDown(ctx context.Context, timeout time.Duration) {
	signalled := ctx.Err() != nil
	if signalled {
		v.say("shutdown_requested")
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	if err := cmp.Or(v.positions.Commit(ctx, v.cl), v.cl.LeaveGroupContext(ctx)); err != nil {
		v.env.warnf("%s", err)
	}
	v.cl.Close()
	v.say("shutdown_complete")
	if !signalled {
		v.say("shutdown_requested") // Kafka's tool says it last when it ends by itself.
	}
}
