// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

const noValue = "-"

// committedOffsets are the offsets that a group has.
type committedOffsets = map[client.TopicPartition]kadm.Offset

// groupsTool is kafka-consumer-groups, and what the tools for share groups and streams groups have in common with it.
type groupsTool struct {
	o   *java.Options
	env *Env
	adm *kadm.Client
	cl  *kgo.Client
	// noun is the kind of the groups in messages.
	noun string
	// current returns the offsets that a group has.
	current func(ctx context.Context, group string) (committedOffsets, error)

	server, group, topic, allTopics, list, describe, allGroups, remove, timeout, config *java.Option
	reset, deleteOffsets, dryRun, execute, export                                       *java.Option
	toOffset, fromFile, toDatetime, byDuration, toEarliest, toLatest, toCurrent, shift  *java.Option
	members, verbose, offsets, state, kind, regex                                       *java.Option
}

func newGroupsTool(e *Env) *groupsTool {
	o := java.NewOptions("Lists and describes consumer groups, deletes them, and resets or deletes their offsets.")
	t := &groupsTool{o: o, env: e, noun: "consumer"}
	t.current = t.committed
	t.server = o.Text("bootstrap-server", "server to connect to", "host:port of a broker, or several with commas between. REQUIRED but for --validate-regex.")
	t.group = o.Text("group", "group id", "The group; may be repeated.")
	t.topic = o.Text("topic", "topic", "A topic whose offsets are reset or deleted, or partitions of it as topic:0,1,2; may be repeated.")
	t.allTopics = o.Flag("all-topics", "With --reset-offsets: every topic of which the group has offsets.")
	t.list = o.Flag("list", "List the groups.")
	t.describe = o.Flag("describe", "Show a group's offsets and how far behind they are.")
	t.allGroups = o.Flag("all-groups", "Every group.")
	t.remove = o.Flag("delete", "Delete groups with all they have.")
	t.timeout = o.Long("timeout", "timeout (ms)", "How long to wait for the group to settle.").Default("30000")
	t.config = o.Text("command-config", "command config property file", "File of client properties.")
	t.reset = o.Flag("reset-offsets", "Set a group's offsets. Nothing changes without --execute. One of --to-datetime, --by-duration, --to-earliest, --to-latest, --shift-by, --from-file, --to-current, --to-offset, and --all-topics or --topic.")
	t.deleteOffsets = o.Flag("delete-offsets", "Delete a group's offsets of topics.")
	t.dryRun = o.Flag("dry-run", "Show what --reset-offsets would do.")
	t.execute = o.Flag("execute", "Do it.")
	t.export = o.Flag("export", "Print the outcome of --reset-offsets as CSV.")
	t.toOffset = o.Long("to-offset", "offset", "Reset to this offset.")
	t.fromFile = o.Text("from-file", "path to CSV file", "Reset to what a CSV file says: [group,]topic,partition,offset.")
	t.toDatetime = o.Text("to-datetime", "datetime", "Reset to a time: YYYY-MM-DDThh:mm:ss.sss, UTC unless a zone follows.")
	t.byDuration = o.Text("by-duration", "duration", "Reset to so long ago: PnDTnHnMnS.")
	t.toEarliest = o.Flag("to-earliest", "Reset to the oldest record.")
	t.toLatest = o.Flag("to-latest", "Reset to the end.")
	t.toCurrent = o.Flag("to-current", "Reset to where the group is.")
	t.shift = o.Long("shift-by", "number-of-offsets", "Move by so many records, forward or (negative) back.")
	t.members = o.Flag("members", "With --describe: the members.")
	t.verbose = o.Flag("verbose", "With --describe: more columns.")
	t.offsets = o.Flag("offsets", "With --describe: the offsets, as when nothing else is asked for.")
	t.state = o.Text("state", "", "With --describe: the group's state. With --list: a column of states, or only groups in those given.").OptionalValue()
	t.kind = o.Text("type", "", "With --list: a column of types, or only groups of those given.").OptionalValue()
	t.regex = o.Text("validate-regex", "regex", "Say whether a regular expression is one that brokers take (RE2).")
	return t
}

func (t *groupsTool) check() error {
	o := t.o
	if err := o.MaybeHelp(t.env.Out); err != nil {
		return err
	}
	if !t.regex.Given {
		if err := o.Require(t.server); err != nil {
			return err
		}
	}

	scope := "[all-groups], [group]"
	if t.describe.Given {
		if !t.group.Given && !t.allGroups.Given {
			return o.Usage("Option %s takes one of these options: %s", t.describe, scope)
		}
		if java.CountGiven(t.members, t.offsets, t.state) > 1 {
			return o.Usage("Option %s takes at most one of these options: %s, %s, %s", t.describe, t.members, t.offsets, t.state)
		}
		if t.state.Given && len(t.state.Values) > 0 {
			return o.Usage("Option %s does not take a value for %s", t.describe, t.state)
		}
	}

	if t.remove.Given {
		if !t.group.Given && !t.allGroups.Given {
			return o.Usage("Option %s takes one of these options: %s", t.remove, scope)
		}
		if t.topic.Given {
			return o.Usage("--delete takes whole groups; offsets of one topic are deleted with --delete-offsets.")
		}
	}

	if t.deleteOffsets.Given && (!t.group.Given || !t.topic.Given) {
		return o.Usage("Option %s takes the following options: %s, %s", t.deleteOffsets, t.group, t.topic)
	}
	if t.reset.Given {
		if t.dryRun.Given && t.execute.Given {
			return o.Usage("Option %s only accepts one of %s and %s", t.reset, t.execute, t.dryRun)
		}
		if !t.dryRun.Given && !t.execute.Given {
			t.env.warnf("WARN: nothing will be changed without --execute; say --dry-run if that is meant.")
		}
		if !t.group.Given && !t.allGroups.Given {
			return o.Usage("Option %s takes one of these options: %s", t.reset, scope)
		}
		scenarios := t.scenarios()
		for _, s := range scenarios {
			others := slices.DeleteFunc(slices.Clone(scenarios), func(x *java.Option) bool { return x == s })
			if err := o.Exclude(s, others...); err != nil {
				return err
			}
		}
	}

	if err := o.Exclude(t.group, t.allGroups, t.list); err != nil {
		return err
	}
	return o.Exclude(t.topic, t.list, t.describe)
}

func (t *groupsTool) scenarios() []*java.Option {
	return []*java.Option{t.toOffset, t.shift, t.toDatetime, t.byDuration, t.toEarliest, t.toLatest, t.toCurrent, t.fromFile}
}

// parse reads and checks the arguments. late is an error that Kafka's tools notice during their work.
func (t *groupsTool) parse(args []string) (late, err error) {
	late, err = t.o.ParseLazily(args, t.group, t.topic)
	if err != nil {
		return nil, java.Failf("%s", err)
	}
	for _, s := range []*java.Option{t.members, t.verbose, t.offsets} {
		if s.Given && !t.describe.Given {
			return nil, java.Failf("Option(s) %s are unavailable given other options on the command line", s)
		}
	}
	if (t.state.Given && !t.describe.Given && !t.list.Given) || (t.kind.Given && !t.list.Given) {
		return nil, java.Failf("Option(s) are unavailable given other options on the command line")
	}
	if err := t.check(); err != nil {
		return nil, err
	}
	n := 0
	var names []string
	for _, a := range []*java.Option{t.list, t.describe, t.remove, t.reset, t.deleteOffsets, t.regex} {
		if a.Given {
			n++
		}
		if slices.Contains(t.o.All, a) {
			names = append(names, "--"+a.Names[0])
		}
	}
	if n != 1 {
		return nil, t.o.Usage("Command must include exactly one action: %s", strings.Join(names, ", "))
	}
	return late, nil
}

func runConsumerGroups(ctx context.Context, e *Env, args []string) error {
	t := newGroupsTool(e)
	late, err := t.parse(args)
	if err != nil {
		return err
	}
	if t.regex.Given {
		if _, err := regexp.Compile(t.regex.Value()); err != nil {
			what := err.Error()
			if se := (*syntax.Error)(nil); errors.As(err, &se) {
				what = se.Code.String()
			}
			e.printf("The regular expression `%s` is invalid: %s.\n", t.regex.Value(), what)
		} else {
			e.printf("The regular expression `%s` is valid.\n", t.regex.Value())
		}
		return nil
	}
	return t.run(ctx, late, t)
}

// groupActions are what a tool does for its kind of group.
type groupActions interface {
	doList(context.Context) error
	doDescribe(context.Context) error
	doDelete(context.Context) error
	doReset(context.Context) error
	doDeleteOffsets(context.Context) error
}

// run connects, and executes the action of the command line.
func (t *groupsTool) run(ctx context.Context, late error, actions groupActions) error {
	failed := "Executing " + t.noun + " group command failed due to "
	if late != nil {
		t.problem(failed + late.Error())
		return nil
	}
	conf, err := loadProperties(t.config.Value())
	if err != nil {
		return err
	}
	conf["bootstrap.servers"] = t.server.Value()
	if t.adm, t.cl, err = connectWith(t.env, conf); err != nil {
		t.problem(failed + noAdminClient)
		return &java.Exit{Text: err.Error(), Partly: true}
	}
	defer t.cl.Close()
	ctx, cancel := context.WithTimeout(ctx, max(time.Duration(t.timeout.Int())*time.Millisecond, time.Second)*2)
	defer cancel()
	_ = client.AwaitCoordinators(ctx, t.cl, client.GroupCoordinator, t.group.Values...) // what is wrong, the request itself will tell
	switch {
	case t.list.Given:
		err = actions.doList(ctx)
	case t.describe.Given:
		err = actions.doDescribe(ctx)
	case t.remove.Given:
		err = actions.doDelete(ctx)
	case t.reset.Given:
		err = actions.doReset(ctx)
	default:
		err = actions.doDeleteOffsets(ctx)
	}
	if java.IsExit(err) {
		return err
	}
	if err != nil {
		// As in Kafka: said on standard output, and the status is 0.
		t.problem(failed + err.Error())
	}
	return nil
}

func (t *groupsTool) problem(text string) { t.env.println("\nError: " + text) }

func (t *groupsTool) wanted(ctx context.Context) ([]string, error) {
	if !t.allGroups.Given {
		return t.group.Values, nil
	}
	groups, err := t.consumerGroups(ctx, nil, nil)
	var ids []string
	for _, g := range groups {
		ids = append(ids, g.Group)
	}
	return ids, err
}

func (t *groupsTool) committed(ctx context.Context, group string) (committedOffsets, error) {
	resps, err := t.adm.FetchOffsets(ctx, group)
	if err != nil {
		return nil, java.Exception(client.RequestError(err, "offsetFetch"))
	}
	out := committedOffsets{}
	resps.Each(func(r kadm.OffsetResponse) {
		if r.Err == nil && r.At >= 0 {
			out[client.TopicPartition{Topic: r.Topic, Partition: r.Partition}] = r.Offset
		}
	})
	return out, nil
}

// scope parses --topic words: names, or name:0,1,2. Partitions of plain names
// are looked up; what cannot be found is handed to missing.
func (t *groupsTool) topicScope(ctx context.Context, missing func(topic string, err error) error) ([]client.TopicPartition, error) {
	var out []client.TopicPartition
	var names []string
	for _, w := range t.topic.Values {
		if !strings.Contains(w, ":") {
			names = append(names, w)
			continue
		}
		parts := strings.Split(w, ":")
		if len(parts) != 2 {
			return nil, t.o.Usage("Invalid topic arg '%s', expected topic name and partitions", w)
		}
		for _, p := range java.Split(parts[1], ",") {
			n, err := strconv.ParseInt(p, 10, 32)
			if err != nil {
				return nil, t.o.Usage("Invalid partition '%s' specified in topic arg '%s''", p, w)
			}
			out = append(out, client.TopicPartition{Topic: parts[0], Partition: int32(n)})
		}
	}
	for _, name := range names {
		if name == "" {
			return nil, errors.New("The given topic name '' cannot be represented in a request.")
		}
		d, err := t.adm.ListTopicsWithInternal(ctx, name)
		if err == nil {
			err = client.WithMessage(d[name].Err, nil)
		}
		if err != nil {
			if err := missing(name, client.RequestError(err, "describeTopics")); err != nil {
				return nil, err
			}
			continue
		}
		for _, p := range d[name].Partitions.Sorted() {
			out = append(out, client.TopicPartition{Topic: name, Partition: p.Partition})
		}
	}
	return out, nil
}
