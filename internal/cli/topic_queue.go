// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/queue"
	"gregor/internal/client/retention"
	"gregor/internal/client/topics"
	"gregor/internal/config/dlq"
)

// queueCreation is one run of gregor topic create --queue. It lets the brokers check every step before it takes the first. It creates
// the queue's topic last, so that no job arrives before the rest is ready, and so that another run completes an interrupted one.
// The brokers create the share group when they see that topic, so no step is left that an interruption could leave out.
type queueCreation struct {
	*command.Connection
	topic, group string
	shape        topicShape
	ifNotExists  bool

	settings queue.Settings // of the queue's topic
	// created is set when the queue's topic has been created.
	created kadm.CreateTopicResponse
}

func (q *queueCreation) run(ctx context.Context) (err error) {
	chosen := queue.Settings{}
	for name, value := range q.shape.settings {
		chosen[name] = *value
	}
	q.settings, err = queue.TopicSettings(q.group, chosen)
	if err != nil {
		return command.Usage(err)
	}
	if err := q.WithRequests(ctx, q.create); err != nil || q.created.Topic == "" {
		return err
	}

	err = q.Quiet().WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
		return queue.AwaitStart(ctx, cl, q.topic, q.created.NumPartitions, q.group)
	})
	if err != nil {
		warn(q.Connection, fmt.Sprintf("The start offsets of group %s in %s could not be confirmed: %s. "+
			"Start a worker before you send jobs.", q.group, q.topic, strings.TrimSuffix(client.ErrorText(err), ".")))
	}
	return nil
}

func (q *queueCreation) create(ctx context.Context, cl *kgo.Client) error {
	adm := kadm.NewClient(cl)
	topic := queue.Topic{Name: q.topic, Replicas: q.shape.replicas, Settings: q.settings}
	checked, err := createOne(ctx, adm.ValidateCreateTopics, topic, q.shape.partitions)
	if q.ifNotExists && errors.Is(checked.Err, kerr.TopicAlreadyExists) {
		return q.leaveExisting(ctx, cl)
	} else if err != nil {
		return err
	}
	limit := checked.Configs["max.message.bytes"].Value
	if checked.ReplicationFactor < 1 || limit == nil {
		return fmt.Errorf("the replicas and the settings that %s would get cannot be read, which needs DescribeConfigs on it", q.topic)
	}
	topic.Replicas = checked.ReplicationFactor
	if q.shape.replicas == -1 {
		safe, err := topics.SafeReplicas(ctx, adm, topics.Spec{Name: q.topic, Partitions: int(q.shape.partitions), Settings: q.settings})
		if err != nil {
			return fmt.Errorf("choose the replicas of %s: %w", q.topic, err)
		}
		topic.Replicas = int16(safe)
	}

	limited := topic
	limited.Settings = retention.Change{"max.message.bytes": limit}.ApplyTo(q.settings)
	facts, err := queue.Read(ctx, cl, limited, q.group)
	if err != nil {
		return err
	}
	facts.HasDefaultReplicas = q.shape.replicas == -1
	plan := facts.Plan()
	if len(plan.Conflicts) > 0 {
		return errors.New("nothing was changed, because the queue could lose jobs:\n" + escapedLines(plan.Conflicts))
	}
	if err := q.prepare(ctx, cl, facts, plan, onlyCheck); err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}

	var created kadm.CreateTopicResponse
	err = q.prepare(ctx, cl, facts, plan, makeChanges)
	if err == nil {
		created, err = createOne(ctx, adm.CreateTopics, topic, q.shape.partitions)
	}
	if err != nil {
		return fmt.Errorf("the queue may be incomplete, and another run completes it: %w", err)
	}
	q.created = created
	return q.print(facts, plan)
}

type preparation bool

const onlyCheck, makeChanges preparation = true, false

// prepare creates the dead-letter topic before the group names it, because running workers would otherwise wait for it.
func (q *queueCreation) prepare(ctx context.Context, cl *kgo.Client, facts queue.Facts, plan queue.Plan, mode preparation) error {
	create := kadm.NewClient(cl).CreateTopics
	if mode == onlyCheck {
		create = kadm.NewClient(cl).ValidateCreateTopics
	}
	if facts.DeadLetters == nil {
		if _, err := createOne(ctx, create, plan.DeadLetters, 1); err != nil {
			return err
		}
	}

	var changes []kadm.AlterConfig
	for name, value := range plan.GroupChanges {
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: &value})
	}
	if len(changes) == 0 {
		return nil
	}
	results, err := configTarget{kind: groupSettings, name: q.group}.alter(ctx, cl, changes, mode == onlyCheck)
	for _, r := range results {
		if r.Err != nil {
			return fmt.Errorf("group %s: %w", q.group, client.WithMessage(r.Err, &r.ErrMessage))
		}
	}
	return err
}

type topicCreator func(context.Context, int32, int16, map[string]*string, ...string) (kadm.CreateTopicResponses, error)

func createOne(ctx context.Context, create topicCreator, t queue.Topic, partitions int32) (kadm.CreateTopicResponse, error) {
	settings := map[string]*string{}
	for name, value := range t.Settings {
		settings[name] = &value
	}
	results, err := create(ctx, partitions, t.Replicas, settings, t.Name)
	r := results[t.Name]
	if r.Err != nil {
		return r, command.TopicError(t.Name, r.Err, r.ErrMessage)
	}
	return r, err
}

// leaveExisting changes nothing, but does not let the user believe that any topic of that name is a safe queue.
func (q *queueCreation) leaveExisting(ctx context.Context, cl *kgo.Client) error {
	risks, err := queue.Risks(ctx, cl, q.topic, q.group)
	if err != nil {
		warn(q.Connection, "It is unknown whether", q.topic, "is a safe queue:", client.ErrorText(err))
	}
	for _, risk := range risks {
		warn(q.Connection, q.topic, "can lose jobs:", risk)
	}
	return printExisting(q.Connection, q.topic)
}

func escapedLines(lines []string) string {
	var indented []string
	for _, line := range lines {
		indented = append(indented, "  "+command.EscapeControls(line))
	}
	return strings.Join(indented, "\n")
}

func (q *queueCreation) print(facts queue.Facts, plan queue.Plan) error {
	for _, warning := range plan.Warnings {
		warn(q.Connection, warning)
	}
	if facts.IsPrefixHidden {
		warn(q.Connection, fmt.Sprintf("You may not read the brokers' %s. Unless %s begins with it, failed jobs wait in the queue.",
			dlq.BrokerPrefix, plan.DeadLetters.Name))
	}

	dead, verb := plan.DeadLetters, "created"
	if facts.DeadLetters != nil {
		verb = "kept"
		for name := range dead.Settings {
			dead.Settings[name] = facts.DeadLetters.Settings[name]
		}
	}
	shape := plural.Count(q.created.NumPartitions, "partition")
	if q.created.ReplicationFactor > 1 {
		shape += fmt.Sprintf(" and %d replicas", q.created.ReplicationFactor)
	}
	result := createdResult(q.created)
	result["config"], result["group"], result["group_config"] = q.settings, q.group, plan.OfGroup
	result["dead_letter_topic"], result["dead_letter_config"] = dead.Name, dead.Settings
	return q.PrintResult(result, "%s the dead-letter topic %s\n%s\nconfigured the share group %s\n%s\ncreated %s with %s\n%s",
		verb, dead.Name, settingLines(dead.Settings), command.EscapeControls(q.group), settingLines(plan.OfGroup),
		q.topic, shape, settingLines(q.settings))
}

func settingLines(settings queue.Settings) string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		lines = append(lines, name+"="+settings[name])
	}
	return escapedLines(lines)
}
