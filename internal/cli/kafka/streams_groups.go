// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// streamsGroupsTool is kafka-streams-groups. Source: StreamsGroupCommand.java.
type streamsGroupsTool struct {
	*groupsTool
	topology, deleteTopic, deleteAllTopics *java.Option
}

type describedStreams = kmsg.StreamsGroupDescribeResponseGroup

func newStreamsGroupsTool(e *Env) *streamsGroupsTool {
	t := &streamsGroupsTool{groupsTool: newGroupsTool(e)}
	t.noun, t.current = "streams", t.offsetsInScope
	o := t.o
	o.About = "Lists and describes streams groups, deletes them, and resets or deletes their offsets."
	o.Remove(t.kind, t.regex, t.allTopics)
	t.server.About = "REQUIRED: host:port of a broker, or several with commas between."
	t.reset.About = "Set the offsets of a group without members. It takes --dry-run or --execute, --input-topic or --all-input-topics, and one of the --to options, --by-duration or --shift-by; or --from-file."
	t.topic.Names = []string{"input-topic"}
	t.allTopics = o.Flag("all-input-topics", "Every source topic of the topology of which the group has offsets.")
	t.topology = o.Flag("topology", "With --describe: the processors and stores of the application.")
	t.deleteTopic = o.Text("delete-internal-topic", "topic", "With --reset-offsets --execute: delete this internal topic; may be repeated.")
	t.deleteAllTopics = o.Flag("delete-all-internal-topics", "With --delete or --reset-offsets --execute: delete the repartition and changelog topics.")
	return t
}

// checkArguments adds the rules of this tool to those of all tools for groups.
func (t *streamsGroupsTool) checkArguments() error {
	o := t.o
	switch {
	case java.CountGiven(t.list, t.describe, t.remove, t.reset, t.deleteOffsets) != 1:
		return o.Usage("Command must include exactly one action: --list, --describe, --delete, --reset-offsets, or --delete-offsets.")
	case java.CountGiven(t.members, t.offsets, t.topology, t.verbose) > 0 && !t.describe.Given,
		t.state.Given && java.CountGiven(t.describe, t.list) == 0:
		return java.Failf("Option(s) are unavailable given other options on the command line")
	case java.CountGiven(t.members, t.offsets, t.state, t.topology) > 1:
		return o.Usage("Option [describe] takes at most one of these options: [members], [offsets], [state], [topology]")
	case t.deleteOffsets.Given && (len(t.group.Values) != 1 || java.CountGiven(t.topic, t.allTopics) == 0):
		return o.Usage("Option [delete-offsets] takes one [group] and one of these options: [all-input-topics], [input-topic]")
	case t.reset.Given && java.CountGiven(t.dryRun, t.execute) == 0:
		return o.Usage("Option [reset-offsets] takes the option: [execute] or [dry-run]")
	case t.reset.Given && java.CountGiven(t.topic, t.allTopics, t.fromFile) == 0:
		return o.Usage("One of the reset scopes should be defined: --all-input-topics, --input-topic.")
	case !t.reset.Given && java.CountGiven(t.dryRun, t.execute) > 0:
		return o.Usage("Only Option [reset-offsets] accepts [execute] or [dry-run]")
	case t.deleteAllTopics.Given && java.CountGiven(t.remove, t.execute) == 0:
		return o.Usage("Option [delete-all-internal-topics] takes [delete], or [reset-offsets] with [execute].")
	case t.deleteTopic.Given && !t.execute.Given:
		return o.Usage("Option [delete-internal-topic] takes [reset-offsets] with [execute].")
	}
	t.topic.Given = t.topic.Given || t.allTopics.Given // which stands for it wherever a topic is needed or refused
	return cmp.Or(t.check(), o.CheckRepeats(t.group, t.topic, t.deleteTopic))
}

func runStreamsGroups(ctx context.Context, e *Env, args []string) error {
	t := newStreamsGroupsTool(e)
	if err := t.o.Start(e.Out, args); err != nil {
		return err
	}
	if err := t.checkArguments(); err != nil {
		return err
	}
	var err error
	if t.adm, t.cl, err = connect(e, t.config.Value(), t.server.Value()); err != nil {
		return err
	}
	defer t.cl.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*max(time.Duration(t.timeout.Int())*time.Millisecond, time.Second))
	defer cancel()
	err = t.act(ctx)
	if err == nil || java.IsExit(err) {
		return err
	}
	t.problem("Executing streams group command failed due to " + err.Error())
	return &java.Exit{Status: 1}
}

func (t *streamsGroupsTool) act(ctx context.Context) error {
	_ = client.AwaitCoordinators(ctx, t.cl, client.GroupCoordinator, t.group.Values...) // the request itself will tell what is wrong
	ids := t.group.Values
	if t.list.Given || t.allGroups.Given {
		known := map[string]string{
			"empty": "Empty", "notready": "NotReady", "assigning": "Assigning",
			"reconciling": "Reconciling", "stable": "Stable", "dead": "Dead",
		}
		states, err := t.listed(t.state, known, "state")
		if err != nil {
			return err
		}
		groups, err := listGroups(ctx, t.cl, states, []string{"Streams"}, anyGroup)
		if err != nil {
			return java.Exception(err)
		}
		if t.list.Given {
			t.printList(groups)
			return nil
		}
		for _, g := range groups {
			ids = append(ids, g.Group)
		}
	}
	switch {
	case t.describe.Given:
		return t.describeAll(ctx, ids)
	case t.deleteOffsets.Given:
		return t.deleteInputOffsets(ctx)
	}
	ids = java.StringSet(ids)
	if t.remove.Given {
		return t.deleteAll(ctx, ids)
	}
	return t.resetAll(ctx, ids)
}
