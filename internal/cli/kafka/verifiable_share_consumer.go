// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/javahash"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

func verifiableShareConsumerArguments() *java.Arguments {
	a := java.NewArguments("verifiable-share-consumer", "Consumes a topic in a share group and says, as JSON, what happens: records and acknowledgements.")
	a.RequireOneOf(a.Store("--bootstrap-server").Dest("bootstrapServer").Required().Help("Brokers: host:port with commas between."))
	a.Store("--topic").Required().Help("The topic to read.")
	a.Store("--group-id").Dest("groupId").Required().Help("The share group.")
	a.Store("--max-messages").Dest("maxMessages").Integer().Default("-1").Help("Stop when at least so many are acknowledged; -1 for no end.")
	a.Toggle("--verbose").Help("A line for each record.")
	a.Store("--acknowledgement-mode").Dest("mode").Default("auto").Help("auto, sync or async.")
	a.Store("--ack-pattern").Dest("pattern").Help("A list of accept, release, reject and renew with commas between, indexed by the offset modulo its length. After renew the next entry applies. Not with mode auto.")
	a.Store("--offset-reset-strategy").Dest("reset").Help("earliest or latest: sets share.auto.offset.reset of the group.")
	a.Store("--command-config").Dest("commandConfigFile").Help("File of consumer configurations.")
	return a
}

var ackStatuses = map[string]kgo.AckStatus{
	"ACCEPT": kgo.AckAccept, "RELEASE": kgo.AckRelease, "REJECT": kgo.AckReject, "RENEW": kgo.AckRenew,
}

// ackPattern checks the mode, and returns the entries of the pattern as keys of ackStatuses.
func ackPattern(a *java.Arguments, ns *java.Namespace) (pattern []string, err error) {
	mode := strings.ToLower(ns.Get("mode"))
	switch {
	case !slices.Contains([]string{"auto", "sync", "async"}, mode):
		return nil, java.Failf("--acknowledgement-mode %s: expected auto, sync or async", mode)
	case ns.Get("pattern") == "":
		return nil, nil
	case mode == "auto":
		return nil, a.Errorf("--ack-pattern needs --acknowledgement-mode sync or async")
	}
	for _, word := range java.Split(ns.Get("pattern"), ",") {
		name := strings.ToUpper(strings.TrimSpace(word))
		if _, known := ackStatuses[name]; !known {
			return nil, java.Failf("--ack-pattern: %q is not accept, release, reject or renew", word)
		}
		pattern = append(pattern, name)
	}
	if !slices.ContainsFunc(pattern, func(name string) bool { return name != "RENEW" }) {
		return nil, a.Errorf("--ack-pattern needs an entry other than renew")
	}
	return pattern, nil
}

func runVerifiableShareConsumer(ctx context.Context, e *Env, args []string) error {
	a := verifiableShareConsumerArguments()
	ns, err := a.ParseEmptyIsHelp(e.Out, args)
	if err != nil {
		return err
	}
	v := &verifiableShareConsumer{events: &events{env: e}, verbose: ns.On("verbose")}
	if v.pattern, err = ackPattern(a, ns); err != nil {
		return err
	}
	p, err := loadProperties(ns.Get("commandConfigFile"))
	if err != nil {
		return err
	}
	p["bootstrap.servers"] = ns.Get("bootstrapServer")
	p["group.id"] = ns.Get("groupId")
	v.say("startup_complete")
	if err := v.run(ctx, p, ns); err != nil {
		e.warnf("%s", client.ErrorText(err))
	}
	last := []string{"shutdown_complete", "shutdown_requested"} // Kafka's order where the tool ends by itself
	if ctx.Err() != nil {
		slices.Reverse(last)
	}
	for _, name := range last {
		v.say(name)
	}
	return nil
}

// verifiableShareConsumer prints the events of VerifiableShareConsumer.java.
//
// Differs from Kafka: in all modes it waits for the results of acknowledgements before it polls
// again, because franz-go does not report which offsets a result is for.
type verifiableShareConsumer struct {
	*events
	consumer     *client.ShareConsumer
	pattern      []string
	verbose      bool
	acknowledged int64
}

func (v *verifiableShareConsumer) run(ctx context.Context, p client.Properties, ns *java.Namespace) (err error) {
	if reset := strings.ToLower(ns.Get("reset")); reset != "" {
		if err := setShareOffsetReset(ctx, v.env, p, reset); err != nil {
			return err
		}
		v.say("offset_reset_strategy_set", java.Member{"offsetResetStrategy", reset})
	}
	if v.consumer, err = p.ShareConsumer(v.env.Err, ns.Get("topic"), client.NoPrefetch()); err != nil {
		return err
	}
	defer v.consumer.Close()
	limit := ns.Int("maxMessages")
	var records []*kgo.Record
	for renewals := int64(0); (limit < 0 || v.acknowledged < limit) && ctx.Err() == nil; renewals++ {
		if len(records) == 0 {
			if records, err = v.consumer.Poll(ctx, maxPollWait, 0); err != nil {
				return err
			}
			renewals = 0
		}
		if len(records) > 0 {
			records = v.process(ctx, records, renewals)
		}
	}
	return nil
}

// process reports and acknowledges records. It returns those that it has renewed, which Java's
// consumer gets again from its next poll.
func (v *verifiableShareConsumer) process(ctx context.Context, records []*kgo.Record, renewals int64) (renewed []*kgo.Record) {
	byPartition := map[client.TopicPartition][]*kgo.Record{}
	for _, r := range records {
		tp := client.TopicPartition{Topic: r.Topic, Partition: r.Partition}
		byPartition[tp] = append(byPartition[tp], r)
		if v.verbose {
			v.sayRecord(r)
		}
	}
	partitions := client.SortedPartitions(byPartition)
	var summaries []java.Object
	for _, tp := range partitions {
		summaries = append(summaries, offsetsSummary(byPartition[tp]))
	}
	v.say("records_consumed", java.Member{"count", len(records)}, java.Member{"partitions", summaries})
	for _, tp := range partitions {
		renewed = append(renewed, v.acknowledge(ctx, byPartition[tp], renewals)...)
	}
	return renewed
}

// acknowledge acknowledges records of one partition, and returns those that it has renewed.
func (v *verifiableShareConsumer) acknowledge(ctx context.Context, records []*kgo.Record, renewals int64) (renewed []*kgo.Record) {
	counts := map[string]int{}
	for _, r := range records {
		name := "ACCEPT"
		if len(v.pattern) > 0 {
			name = v.pattern[(r.Offset+renewals)%int64(len(v.pattern))]
		}
		counts[name]++
		if name == "RENEW" {
			renewed = append(renewed, r)
		}
		r.Ack(ackStatuses[name])
	}
	err := v.consumer.Flush(ctx)
	fields := []java.Member{{"count", len(records)}, {"partitions", []any{offsetsSummary(records)}}, {"success", err == nil}}
	if err != nil {
		v.say("offsets_acknowledged", append(fields, java.Member{"error", err.Error()})...)
		return renewed
	}
	if len(v.pattern) > 0 {
		var byType java.Object
		for _, name := range javahash.Order(slices.Sorted(maps.Keys(counts)), 16, javahash.String) {
			byType = append(byType, java.Member{name, counts[name]})
		}
		fields = append(fields, java.Member{"ackTypeCounts", byType})
	}
	v.acknowledged += int64(len(records))
	v.say("offsets_acknowledged", fields...)
	return renewed
}

// offsetsSummary describes records of one partition.
func offsetsSummary(records []*kgo.Record) java.Object {
	offsets := make([]int64, len(records))
	for i, r := range records {
		offsets[i] = r.Offset
	}
	slices.Sort(offsets)
	return java.Object{{"topic", records[0].Topic}, {"partition", records[0].Partition}, {"count", len(offsets)}, {"offsets", offsets}}
}

func setShareOffsetReset(ctx context.Context, e *Env, p client.Properties, value string) error {
	_, cl, err := connectWith(e, p)
	if err != nil {
		return err
	}
	defer cl.Close()
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: p["group.id"],
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Op: kmsg.IncrementalAlterConfigOpSet, Value: &value},
		},
	}}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil || len(resp.Resources) == 0 {
		return err
	}
	return client.CodeError(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
}
