// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/client/deadletters"
	"gregor/internal/client/observe"
	"gregor/internal/config/dlq"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/record"
	"gregor/internal/service/console/route"
	"gregor/internal/service/console/view"
)

// notRecorded takes the command that sends all dead letters back.
func notRecorded(command string) string {
	return "That could not be recorded, so gregor " + command + " may send the dead-letter record again."
}

// DeadLetterArea returns the routes that count the dead letters of a share group, and that send one back as gregor group redrive does.
func DeadLetterArea(o Options) route.Area {
	return route.Area{Name: "deadletters", Routes: []route.Route{
		route.Read("dead-letters", "DescribeConfigs on the group", countDeadLetters).Every(4 * time.Second),
		route.Change("dead-letter/send", "Read on the dead-letter topic and on the group's .redrive group, and Write on the queue", o.sendBack),
	}}
}

// deadLetterBacklog is what waits in a group's dead-letter topic.
type deadLetterBacklog struct {
	Topic   string     // "" if the group has none
	Waiting view.Int64 // the records that no redrive has handled; may be Unknown
	// Partition and Offset are those of a record that waits.
	Partition int32
	Offset    view.Int64
}

func countDeadLetters(c *route.Call, in struct{ Group string }) (b deadLetterBacklog, err error) {
	if err := c.Require(acl.Group, acl.DescribeConfigs, in.Group); err != nil {
		return b, err
	}
	if b.Topic, err = deadletters.TopicOf(c.Ctx, c.Client(), in.Group); err != nil || b.Topic == "" {
		return b, err
	}

	backlogs, unknown := deadletters.Position{Group: in.Group, Topic: b.Topic}.Backlogs(c.Ctx, c.Client())
	if unknown != nil {
		b.Waiting = observe.Unknown
	}
	for _, p := range backlogs {
		if b.Waiting == 0 {
			b.Partition, b.Offset = p.Partition, view.Int64(p.Next)
		}
		b.Waiting += view.Int64(p.Count())
	}
	return b, nil
}

type deadLetterToSend struct {
	At    recordAddress
	Again bool
}

func (o Options) sendBack(c *route.Call, in deadLetterToSend) (*route.Plan, error) {
	_, letter, err := o.fetchRaw(c, in.At)
	if err != nil {
		return nil, err
	}
	job := &deadletters.Redrive{
		Group: deadletters.GroupOf(letter), From: in.At.Topic, Again: in.Again,
		Only: []deadletters.Place{{Partition: letter.Partition, Offset: letter.Offset}},
	}
	outcome, err := planRedrive(c, job)
	switch {
	case err != nil:
		return nil, err
	case len(outcome.Skipped) > 0:
		return nil, route.Invalid("The record cannot be sent back, because %.500s.", outcome.Skipped[0].Why)
	case outcome.Total == 0:
		return &route.Plan{Summary: "The record was sent back before, or a redrive has skipped it. Nothing will be sent."}, nil
	}

	to := client.SortedPartitions(outcome.Sent)[0]
	if err := c.Require(acl.Topic, acl.Write, to.Topic); err != nil {
		return nil, err
	}
	c.DependOnTopics(to.Topic)
	p := &route.Plan{
		Summary: fmt.Sprintf("The record will be appended to %s, partition %d. Every group that reads the topic receives it.", to.Topic, to.Partition),
		Done:    "Sent 1 record back to " + to.Topic + ".",
	}
	flags := " --execute"
	if len(outcome.Handled) > 0 {
		p.Warning, flags = "The record was sent back before, so its job may run twice.", " --again --execute"
	}
	p.Command = diagnose.Command("group redrive {} --from {} --offset {}"+flags, job.Group, job.From, fmt.Sprint(letter.Partition, ":", letter.Offset))
	p.Apply = func() error {
		return withRedriveClient(c, func(cl *kgo.Client) error {
			sent, err := job.Send(c.Ctx, cl, func(_ context.Context, records []*kgo.Record) error { return produceRecords(c, records) })
			if err != nil && sent.Total > 0 {
				return route.Fail(http.StatusBadGateway, "The record was sent back. %s %s",
					notRecorded("group redrive"), c.Explain(err).Message)
			}
			return err
		})
	}
	return p, nil
}

func planRedrive(c *route.Call, job *deadletters.Redrive) (deadletters.Outcome, error) {
	if job.Group == "" {
		return deadletters.Outcome{}, route.Invalid("The record is no dead-letter record of a share group.")
	}
	if err := c.Require(acl.Group, acl.Read, job.Position().Keeper()); err != nil {
		return deadletters.Outcome{}, err
	}
	err := job.Prepare(c.Ctx, c.Client())
	if refusal, isRefusal := errors.AsType[deadletters.Refusal](err); isRefusal {
		return deadletters.Outcome{}, route.Invalid("The record cannot be sent back: %.500s.", refusal)
	} else if err != nil {
		return deadletters.Outcome{}, err
	}
	return job.Count(c.Ctx, c.Client())
}

// withRedriveClient has a client of its own, and so has to check itself that a plan is being applied.
func withRedriveClient(c *route.Call, do func(*kgo.Client) error) error {
	if !c.Applying() {
		return route.ErrViewOnly
	}
	options, err := c.Env.ClientOptions(c.Identity)
	if err != nil {
		return err
	}
	cl, err := deadletters.NewClient(options)
	if err != nil {
		return err
	}
	defer cl.Close()
	return do(cl)
}

// noteSentBack tells the redrives of a share group, or the replays of a connector, that a record was sent in the place of a dead letter.
// It does nothing for any other original, or for another topic than the letter's own. After a failure it returns a sentence.
func noteSentBack(c *route.Call, original *kgo.Record, from, to string) string {
	position, command := deadletters.Position{Group: deadletters.GroupOf(original), Topic: from}, "group redrive"
	if connector := record.ConnectorOf(original); position.Group == "" && connector != "" {
		position, command = deadletters.OfConnector(connector, from), "connect replay"
	}
	if l := record.DeadLetterOf(original); position.Group == "" || l == nil || l.Topic != to {
		return ""
	}
	err := withRedriveClient(c, func(cl *kgo.Client) error {
		sent := map[int32]dlq.Progress{original.Partition: {Sent: []int64{original.Offset}}}
		return position.Advance(c.Ctx, cl, sent)
	})
	if err != nil {
		return " " + notRecorded(command) + " " + c.Explain(err).Message
	}
	return ""
}
