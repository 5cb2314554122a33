// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

const useConfigs = " (Topic configurations are changed with kafka-configs.)"

type topicsTool struct {
	o *java.Options

	server, config, list, create, remove, alter, describe  *java.Option
	topic, topicID, conf, deleteConf                       *java.Option
	partitions, factor, assignment                         *java.Option
	underReplicated, unavailable, underMin, atMin, changed *java.Option
	ifExists, ifNotExists, noInternal, pageSize            *java.Option

	env *Env
	adm *kadm.Client
	cl  *kgo.Client
}

func newTopicsTool(e *Env) *topicsTool {
	o := java.NewOptions("Creates, lists, describes, alters and deletes topics.")
	t := &topicsTool{o: o, env: e}
	t.server = o.Text("bootstrap-server", "server to connect to", "REQUIRED: host:port of a broker, or several with commas between.")
	t.config = o.Text("command-config", "command config property file", "File of client properties, for brokers that require authentication or TLS.")
	t.list = o.Flag("list", "List the topics.")
	t.create = o.Flag("create", "Create a topic.")
	t.remove = o.Flag("delete", "Delete topics.")
	t.alter = o.Flag("alter", "Add partitions to topics."+useConfigs)
	t.describe = o.Flag("describe", "Show topics and their partitions.")
	t.topic = o.Text("topic", "topic", "The topic; a regular expression except with --create.")
	t.topicID = o.Text("topic-id", "topic-id", "The id of the topic to describe.")
	t.conf = o.Text("config", "name=value", "With --create: a configuration of the new topic; may be repeated."+useConfigs)
	t.deleteConf = o.Text("delete-config", "name", "No longer supported, as in Kafka since 4.0.")
	t.partitions = o.Integer("partitions", "# of partitions", "How many partitions the topic shall have. With --create the broker's num.partitions is the default. Adding partitions changes where the keys of new records go.")
	t.factor = o.Integer("replication-factor", "replication factor", "How many replicas each partition shall have; the broker's default when left out.")
	t.assignment = o.Text("replica-assignment", "broker_id_for_part1_replica1 : broker_id_for_part1_replica2 , broker_id_for_part2_replica1 : broker_id_for_part2_replica2 , ...", "The brokers of each partition, by hand.")
	t.underReplicated = o.Flag("under-replicated-partitions", "With --describe: only partitions with fewer in-sync replicas than replicas.")
	t.unavailable = o.Flag("unavailable-partitions", "With --describe: only partitions without a live leader.")
	t.underMin = o.Flag("under-min-isr-partitions", "With --describe: only partitions with fewer in-sync replicas than min.insync.replicas.")
	t.atMin = o.Flag("at-min-isr-partitions", "With --describe: only partitions with exactly min.insync.replicas in sync.")
	t.changed = o.Flag("topics-with-overrides", "With --describe: only topics with configurations of their own.")
	t.ifExists = o.Flag("if-exists", "With --alter, --delete, --describe: a topic that is not there is no error.")
	t.ifNotExists = o.Flag("if-not-exists", "With --create: a topic that is there already is no error.")
	t.noInternal = o.Flag("exclude-internal", "With --list and --describe: leave out internal topics.")
	t.pageSize = o.Integer("partition-size-limit-per-response", "maximum number of partitions per response", "How many partitions one DescribeTopicPartitions answer may hold.")
	return t
}

func runTopics(ctx context.Context, e *Env, args []string) error {
	t := newTopicsTool(e)
	late, err := t.o.ParseLazily(args, t.conf)
	if err != nil {
		return java.Failf("%s", err)
	}
	if err := t.check(); err != nil {
		return err
	}
	if late != nil {
		return t.failed(late)
	}
	if t.adm, t.cl, err = connect(e, t.config.Value(), t.server.Value()); err != nil {
		return err
	}
	defer t.cl.Close()
	act := map[*java.Option]func(context.Context) error{
		t.create: t.doCreate, t.alter: t.doAlter, t.list: t.doList, t.describe: t.doDescribe, t.remove: t.doDelete,
	}
	for o, do := range act {
		if o.Given {
			err = do(ctx)
		}
	}
	if err != nil {
		return t.failed(err)
	}
	return nil
}

func (t *topicsTool) failed(err error) error {
	t.env.println("Error while executing topic command : " + err.Error())
	return &java.Exit{Status: 1}
}

func (t *topicsTool) check() error {
	o := t.o
	if err := o.MaybeHelp(t.env.Out); err != nil {
		return err
	}
	actions := []*java.Option{t.alter, t.create, t.describe, t.list, t.remove}
	if java.CountGiven(actions...) != 1 {
		return o.Usage("Command must include exactly one action: --list, --describe, --create, --alter or --delete")
	}
	if t.deleteConf.Given {
		t.env.warnf("--delete-config does nothing since Kafka 4.0.")
	}
	if !t.server.Given {
		return java.Failf("--bootstrap-server must be specified")
	}

	if t.describe.Given && t.ifExists.Given {
		if !t.topic.Given && !t.topicID.Given {
			return o.Usage("--topic or --topic-id is required to describe a topic")
		}
		if t.topic.Given && t.topicID.Given {
			t.env.println("Only topic id will be used when both --topic and --topic-id are specified and topicId is not Uuid.ZERO_UUID")
		}
	}
	if !t.list.Given && !t.describe.Given {
		if err := o.Require(t.topic); err != nil {
			return err
		}
	}
	if t.alter.Given {
		if t.conf.Given {
			return o.Usage("Option combination \"%s\" can't be used with option \"%s\"%s", []string{t.server.String(), t.conf.String()}, t.alter, useConfigs)
		}
		if err := o.Require(t.partitions); err != nil {
			return err
		}
	}

	except := func(keep ...*java.Option) []*java.Option {
		return slices.DeleteFunc(slices.Clone(actions), func(a *java.Option) bool { return slices.Contains(keep, a) })
	}
	rules := []struct {
		used   *java.Option
		others []*java.Option
	}{
		{t.conf, except(t.alter, t.create)},
		{t.partitions, except(t.alter, t.create)},
		{t.factor, except(t.create)},
		{t.assignment, except(t.alter, t.create)},
		{t.underReplicated, append(except(t.describe), t.changed)},
		{t.underMin, append(except(t.describe), t.changed)},
		{t.atMin, append(except(t.describe), t.changed)},
		{t.unavailable, append(except(t.describe), t.changed)},
		{t.changed, append(except(t.describe), t.underReplicated, t.underMin, t.atMin, t.unavailable)},
		{t.ifExists, except(t.alter, t.remove, t.describe)},
		{t.ifNotExists, except(t.create)},
		{t.noInternal, except(t.list, t.describe)},
	}
	if t.create.Given {
		rules = append(rules, struct {
			used   *java.Option
			others []*java.Option
		}{t.assignment, []*java.Option{t.partitions, t.factor}})
	}

	for _, r := range rules {
		if err := o.Exclude(r.used, r.others...); err != nil {
			return err
		}
	}
	return nil
}

// names lists topics that match the include list, sorted.
func (t *topicsTool) names(ctx context.Context) ([]string, error) {
	all, err := t.adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, client.RequestError(err, "listTopics")
	}
	raw := ".*"
	if t.topic.Given {
		raw = t.topic.Value()
	}
	wanted, err := topicFilter(raw)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, d := range all.Sorted() {
		ok, err := wanted.Match(d.Topic)
		if err != nil {
			return nil, err
		}
		if ok && !(t.noInternal.Given && isInternal(d.Topic)) {
			names = append(names, d.Topic)
		}
	}
	return names, nil
}

func (t *topicsTool) mustExist(found []string) error {
	if name := t.topic.Value(); name != "" && !t.ifExists.Given && len(found) == 0 {
		return fmt.Errorf("Topic '%s' does not exist as expected", name)
	}
	return nil
}

func (t *topicsTool) doList(ctx context.Context) error {
	names, err := t.names(ctx)
	if err != nil {
		return err
	}
	t.env.println(strings.Join(names, "\n"))
	return nil
}
