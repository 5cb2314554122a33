// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/javaregexp"
	"gregor/internal/base/lazyregexp"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// times are the names that --time knows for the protocol's special timestamps.
var times = map[string]int64{
	"latest": -1, "earliest": -2, "max-timestamp": -3, "earliest-local": -4, "latest-tiered": -5, "earliest-pending-upload": -6,
}

// partitionRule is one word of --topic-partitions: a topic's expression and
// the half-open range [from, upTo) of partitions.
type partitionRule struct {
	topic      *javaregexp.Pattern
	from, upTo int64
	ids        []int64 // instead of the range, when not nil
}

// of are those of a topic's partitions that the rule means.
func (r partitionRule) of(topic string, partitions []int32) ([]int32, error) {
	ok, err := r.topic.Match(topic)
	if !ok || err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(partitions), func(p int32) bool {
		if r.ids != nil {
			return !slices.Contains(r.ids, int64(p))
		}
		return int64(p) < r.from || int64(p) >= r.upTo
	}), nil
}

var ruleShape = lazyregexp.New(`^([^:,]*)(?::(?:([0-9]*)|(?:([0-9]*)-([0-9]*))))?$`)

func parsePartitionRule(s string) (partitionRule, error) {
	m := ruleShape().FindStringSubmatch(s)
	if m == nil {
		return partitionRule{}, java.Failf("Error occurred: Invalid rule specification: %s", s)
	}
	name := m[1]
	if name == "" {
		name = ".*"
	}
	re, err := topicFilter(name)
	if err != nil {
		return partitionRule{}, java.Failf("Error occurred: %s", err)
	}
	r := partitionRule{topic: re, upTo: math.MaxInt32}
	num := func(s string, to *int64) {
		if s != "" {
			*to, _ = strconv.ParseInt(s, 10, 64)
		}
	}
	if m[2] != "" {
		num(m[2], &r.from)
		r.upTo = r.from + 1
		return r, nil
	}
	num(m[3], &r.from)
	num(m[4], &r.upTo)
	return r, nil
}

// offsetsTool is kafka-get-offsets.
type offsetsTool struct {
	o   *java.Options
	env *Env

	server, rules, topic, parts, at, config *java.Option
	noInternal                              *java.Option
}

func newOffsetsTool(e *Env) *offsetsTool {
	o := java.NewOptions("Prints offsets of partitions, as topic:partition:offset.")
	t := &offsetsTool{o: o, env: e}
	t.server = o.Text("bootstrap-server", "HOST1:PORT1,...,HOST3:PORT3", "REQUIRED: host:port of a broker, or several with commas between.")
	t.rules = o.Text("topic-partitions", "topic1:1,topic2:0-3,topic3,topic4:5-,topic5:-3", "Patterns with commas between: a topic's regular expression and after a colon a partition or a range of which the end is not included.")
	t.topic = o.Text("topic", "topic", "The topic, or a regular expression; all when left out.")
	t.parts = o.Text("partitions", "partition ids", "Ids of partitions with commas between; all when left out.")
	t.at = o.Text("time", "<timestamp> / -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload", "The first offset at or after this time in milliseconds, or a special one.").Default("latest")
	t.config = o.Text("command-config", "config file", "File of client properties.")
	t.noInternal = o.Flag("exclude-internal-topics", "Leave out internal topics.")
	return t
}

func runGetOffsets(ctx context.Context, e *Env, args []string) error {
	t := newOffsetsTool(e)
	if err := t.parse(args); err != nil {
		return err
	}
	ms, named := times[t.at.Value()]
	if !named {
		var err error
		if ms, err = strconv.ParseInt(t.at.Value(), 10, 64); err != nil {
			return java.Failf("Error occurred: Malformed time argument %s. Please use -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload, or a specified long format timestamp", t.at.Value())
		}
	}
	filter, err := t.filter()
	if err != nil {
		return err
	}
	conf, err := loadProperties(t.config.Value())
	if err != nil {
		return err
	}
	conf["bootstrap.servers"] = t.server.Value()
	conf["client.id"] = "GetOffsetShell"
	adm, cl, err := connectWith(e, conf)
	if err != nil {
		return err
	}
	defer cl.Close()
	list, err := t.selectPartitions(ctx, adm, filter)
	if err != nil {
		return java.Failf("Error occurred: %s", err)
	}
	return t.printOffsets(ctx, cl, list, ms)
}

func (t *offsetsTool) parse(args []string) error {
	if len(args) > 0 {
		if err := t.o.Parse(args); err != nil {
			return java.Failf("Error occurred: %s", err)
		}
	}
	if err := t.o.MaybeHelp(t.env.Out); err != nil {
		return err
	}
	if err := t.o.Require(t.server); err != nil {
		return err
	}
	if err := t.o.CheckRepeats(); err != nil {
		return java.Failf("Error occurred: %s", err)
	}
	if err := checkServers(t.server.Value()); err != nil {
		return t.o.Usage("%s", err)
	}
	if t.rules.Given && (t.topic.Given || t.parts.Given) {
		return java.Failf("Error occurred: --topic-partitions cannot be used with --topic or --partitions")
	}
	return nil
}

// filter returns the rules of --topic-partitions, or the one that --topic and --partitions make.
func (t *offsetsTool) filter() ([]partitionRule, error) {
	if t.rules.Given {
		var rules []partitionRule
		for _, word := range java.Split(t.rules.Value(), ",") {
			r, err := parsePartitionRule(word)
			if err != nil {
				return nil, err
			}
			rules = append(rules, r)
		}
		return rules, nil
	}
	name := t.topic.Value()
	if !t.topic.Given {
		name = ".*"
	}
	re, err := topicFilter(name)
	if err != nil {
		return nil, java.Failf("Error occurred: %s", err)
	}
	r := partitionRule{topic: re, upTo: math.MaxInt64}
	if t.parts.Value() != "" {
		for _, w := range java.Split(t.parts.Value(), ",") {
			n, err := strconv.ParseInt(w, 10, 32)
			if err != nil {
				return nil, java.Failf("Error occurred: --partitions expects a comma separated list of numeric partition ids, but received: %s", t.parts.Value())
			}
			r.ids = append(r.ids, n)
		}
	}
	return []partitionRule{r}, nil
}

// selectPartitions returns the partitions that match one of the rules, in the order of their names.
func (t *offsetsTool) selectPartitions(ctx context.Context, adm *kadm.Client, filter []partitionRule) ([]client.TopicPartition, error) {
	topics, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, client.RequestError(err, "listTopics")
	}
	var list []client.TopicPartition
	for _, d := range topics {
		if t.noInternal.Given && (d.IsInternal || isInternal(d.Topic)) {
			continue
		}
		for _, r := range filter {
			ids, err := r.of(d.Topic, d.Partitions.Numbers())
			if err != nil {
				return nil, err
			}
			for _, p := range ids {
				list = append(list, client.TopicPartition{Topic: d.Topic, Partition: p})
			}
		}
	}
	if len(list) == 0 {
		return nil, errors.New("Could not match any topic-partitions with the specified filters")
	}
	slices.SortFunc(list, func(a, b client.TopicPartition) int { return strings.Compare(a.String(), b.String()) })
	return slices.Compact(list), nil
}

func (t *offsetsTool) printOffsets(ctx context.Context, cl *kgo.Client, list []client.TopicPartition, ms int64) error {
	req := listOffsetsRequest(list, ms)
	found := map[client.TopicPartition]int64{}
	for _, shard := range cl.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return java.Failf("Error occurred: %s", client.RequestError(shard.Err, "listOffsets"))
		}
		for _, rt := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range rt.Partitions {
				tp := client.TopicPartition{Topic: rt.Topic, Partition: p.Partition}
				if err := client.CodeError(p.ErrorCode, nil); err != nil {
					t.env.warnf("Skip getting offsets for topic-partition %s due to error: %s", tp, java.ExceptionText(err))
				} else if p.Offset >= 0 {
					found[tp] = p.Offset
				}
			}
		}
	}
	for _, tp := range list {
		if o, ok := found[tp]; ok {
			t.env.printf("%s:%d:%d\n", tp.Topic, tp.Partition, o)
		}
	}
	return nil
}
