// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/javaregexp"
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

var ruleShape = regexp.MustCompile(`^([^:,]*)(?::(?:([0-9]*)|(?:([0-9]*)-([0-9]*))))?$`)

func parsePartitionRule(s string) (partitionRule, error) {
	m := ruleShape.FindStringSubmatch(s)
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

func runGetOffsets(ctx context.Context, e *Env, args []string) error {
	o := java.NewOptions("Prints offsets of partitions, as topic:partition:offset.")
	server := o.Text("bootstrap-server", "HOST1:PORT1,...,HOST3:PORT3", "REQUIRED: host:port of a broker, or several with commas between.")
	rules := o.Text("topic-partitions", "topic1:1,topic2:0-3,topic3,topic4:5-,topic5:-3", "Patterns with commas between: a topic's regular expression and after a colon a partition or a range of which the end is not included.")
	topic := o.Text("topic", "topic", "The topic, or a regular expression; all when left out.")
	parts := o.Text("partitions", "partition ids", "Ids of partitions with commas between; all when left out.")
	at := o.Text("time", "<timestamp> / -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload", "The first offset at or after this time in milliseconds, or a special one.").Default("latest")
	config := o.Text("command-config", "config file", "File of client properties.")
	noInternal := o.Flag("exclude-internal-topics", "Leave out internal topics.")
	if len(args) > 0 {
		if err := o.Parse(args); err != nil {
			return java.Failf("Error occurred: %s", err)
		}
	}
	if err := o.MaybeHelp(e.Out); err != nil {
		return err
	}
	if err := o.Require(server); err != nil {
		return err
	}
	if err := o.CheckRepeats(); err != nil {
		return java.Failf("Error occurred: %s", err)
	}
	if err := checkServers(server.Value()); err != nil {
		return o.Usage("%s", err)
	}
	if rules.Given && (topic.Given || parts.Given) {
		return java.Failf("Error occurred: --topic-partitions cannot be used with --topic or --partitions")
	}
	ms, named := times[at.Value()]
	if !named {
		var err error
		if ms, err = strconv.ParseInt(at.Value(), 10, 64); err != nil {
			return java.Failf("Error occurred: Malformed time argument %s. Please use -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload, or a specified long format timestamp", at.Value())
		}
	}
	var filter []partitionRule
	if rules.Given {
		for _, w := range java.Split(rules.Value(), ",") {
			r, err := parsePartitionRule(w)
			if err != nil {
				return err
			}
			filter = append(filter, r)
		}
	} else {
		name := topic.Value()
		if !topic.Given {
			name = ".*"
		}
		re, err := topicFilter(name)
		if err != nil {
			return java.Failf("Error occurred: %s", err)
		}
		r := partitionRule{topic: re, upTo: math.MaxInt64}
		if parts.Value() != "" {
			for _, w := range java.Split(parts.Value(), ",") {
				n, err := strconv.ParseInt(w, 10, 32)
				if err != nil {
					return java.Failf("Error occurred: --partitions expects a comma separated list of numeric partition ids, but received: %s", parts.Value())
				}
				r.ids = append(r.ids, n)
			}
		}
		filter = []partitionRule{r}
	}
	conf, err := loadProperties(config.Value())
	if err != nil {
		return err
	}
	conf["bootstrap.servers"], conf["client.id"] = server.Value(), "GetOffsetShell"
	adm, cl, err := connectWith(e, conf)
	if err != nil {
		return err
	}
	defer cl.Close()
	topics, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return java.Failf("Error occurred: %s", client.RequestError(err, "listTopics"))
	}
	var list []client.TopicPartition
	for _, d := range topics {
		if noInternal.Given && (d.IsInternal || isInternal(d.Topic)) {
			continue
		}
		for _, r := range filter {
			ids, err := r.of(d.Topic, d.Partitions.Numbers())
			if err != nil {
				return java.Failf("Error occurred: %s", err)
			}
			for _, p := range ids {
				list = append(list, client.TopicPartition{Topic: d.Topic, Partition: p})
			}
		}
	}
	if len(list) == 0 {
		return java.Failf("Error occurred: Could not match any topic-partitions with the specified filters")
	}
	slices.SortFunc(list, func(a, b client.TopicPartition) int { return strings.Compare(a.String(), b.String()) })
	list = slices.Compact(list)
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
					e.warnf("Skip getting offsets for topic-partition %s due to error: %s", tp, java.ExceptionText(err))
				} else if p.Offset >= 0 {
					found[tp] = p.Offset
				}
			}
		}
	}
	for _, tp := range list {
		if o, ok := found[tp]; ok {
			e.printf("%s:%d:%d\n", tp.Topic, tp.Partition, o)
		}
	}
	return nil
}
