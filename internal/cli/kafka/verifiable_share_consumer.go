// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

func verifiableShareConsumerArguments() *arguments {
	a := newArguments("verifiable-share-consumer", "Consumes a topic in a share group and says, as JSON, what happens: records and acknowledgements.")
	a.exclusiveNeeded(a.store("--bootstrap-server").as("bootstrapServer").need().about("Brokers: host:port with commas between."))
	a.store("--topic").need().about("The topic to read.")
	a.store("--group-id").as("groupId").need().about("The share group.")
	a.store("--max-messages").as("maxMessages").number().def("-1").about("Stop when at least so many are acknowledged; -1 for no end.")
	a.toggle("--verbose").about("A line for each record.")
	a.store("--acknowledgement-mode").as("mode").def("auto").about("auto, sync or async.")
	a.store("--ack-pattern").as("pattern").about("A list of accept, release, reject and renew with commas between, indexed by the offset modulo its length. After renew the next entry applies. Not with mode auto.")
	a.store("--offset-reset-strategy").as("reset").about("earliest or latest: sets share.auto.offset.reset of the group.")
	a.store("--command-config").as("commandConfigFile").about("File of consumer configurations.")
	return a
}

var ackStatuses = map[string]kgo.AckStatus{"ACCEPT": kgo.AckAccept, "RELEASE": kgo.AckRelease, "REJECT": kgo.AckReject, "RENEW": kgo.AckRenew}

// ackPattern checks the mode, and returns the entries of the pattern as keys of ackStatuses.
func ackPattern(a *arguments, ns *namespace) (pattern []string, err error) {
	mode := strings.ToLower(ns.get("mode"))
	switch {
	case !slices.Contains([]string{"auto", "sync", "async"}, mode):
		return nil, failf("--acknowledgement-mode %s: expected auto, sync or async", mode)
	case ns.get("pattern") == "":
		return nil, nil
	case mode == "auto":
		return nil, a.errorf("--ack-pattern needs --acknowledgement-mode sync or async")
	}
	for _, word := range javaSplit(ns.get("pattern"), ",") {
		name := strings.ToUpper(strings.TrimSpace(word))
		if _, known := ackStatuses[name]; !known {
			return nil, failf("--ack-pattern: %q is not accept, release, reject or renew", word)
		}
		pattern = append(pattern, name)
	}
	if !slices.ContainsFunc(pattern, func(name string) bool { return name != "RENEW" }) {
		return nil, a.errorf("--ack-pattern needs an entry other than renew")
	}
	return pattern, nil
}

func runVerifiableShareConsumer(ctx context.Context, e *Env, args []string) error {
	a := verifiableShareConsumerArguments()
	ns, err := parseEmptyIsHelp(a, e, args)
	if err != nil {
		return err
	}
	v := &verifiableShareConsumer{events: &events{env: e}, verbose: ns.on("verbose")}
	if v.pattern, err = ackPattern(a, ns); err != nil {
		return err
	}
	p, err := loadProperties(ns.get("commandConfigFile"))
	if err != nil {
		return err
	}
	p["bootstrap.servers"], p["group.id"] = ns.get("bootstrapServer"), ns.get("groupId")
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

func (v *verifiableShareConsumer) run(ctx context.Context, p client.Properties, ns *namespace) (err error) {
	if reset := strings.ToLower(ns.get("reset")); reset != "" {
		if err := setShareOffsetReset(ctx, v.env, p, reset); err != nil {
			return err
		}
		v.say("offset_reset_strategy_set", member{"offsetResetStrategy", reset})
	}
	if v.consumer, err = p.ShareConsumer(v.env.Err, ns.get("topic"), client.NoPrefetch()); err != nil {
		return err
	}
	defer v.consumer.Close()
	limit := ns.int("maxMessages")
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
			v.say("record_data", member{"key", textOrNil(r.Key)}, member{"value", textOrNil(r.Value)}, member{"topic", r.Topic}, member{"partition", r.Partition}, member{"offset", r.Offset})
		}
	}
	partitions := client.SortedPartitions(byPartition)
	v.say("records_consumed", member{"count", len(records)},
		member{"partitions", each(partitions, func(tp client.TopicPartition) ordered { return offsetsSummary(byPartition[tp]) })})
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
	fields := []member{{"count", len(records)}, {"partitions", []any{offsetsSummary(records)}}, {"success", err == nil}}
	if err != nil {
		v.say("offsets_acknowledged", append(fields, member{"error", err.Error()})...)
		return renewed
	}
	if len(v.pattern) > 0 {
		var byType ordered
		for _, name := range hashOrder(slices.Sorted(maps.Keys(counts)), 16, stringHash) {
			byType = append(byType, member{name, counts[name]})
		}
		fields = append(fields, member{"ackTypeCounts", byType})
	}
	v.acknowledged += int64(len(records))
	v.say("offsets_acknowledged", fields...)
	return renewed
}

// offsetsSummary describes records of one partition.
func offsetsSummary(records []*kgo.Record) ordered {
	offsets := make([]int64, len(records))
	for i, r := range records {
		offsets[i] = r.Offset
	}
	slices.Sort(offsets)
	return ordered{{"topic", records[0].Topic}, {"partition", records[0].Partition}, {"count", len(offsets)}, {"offsets", offsets}}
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
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Op: kmsg.IncrementalAlterConfigOpSet, Value: &value}},
	}}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil || len(resp.Resources) == 0 {
		return err
	}
	return client.CodeError(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
}
