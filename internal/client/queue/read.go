// SPDX-License-Identifier: Apache-2.0

package queue

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/wait"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/deadletters"
	"gregor/internal/client/retention"
	"gregor/internal/client/usage"
	"gregor/internal/config/dlq"
)

// Read returns the facts for a queue. It fails for a cluster or a group that cannot have one.
func Read(ctx context.Context, cl *kgo.Client, queue Topic, group string) (Facts, error) {
	obstacle, err := deadletters.FeatureObstacle(ctx, cl)
	if err != nil {
		return Facts{}, err
	}
	if obstacle != "" {
		return Facts{}, errors.New("the cluster writes no dead letters: " + obstacle)
	}

	f := Facts{Queue: queue, Group: group}
	if err := f.readGroup(ctx, cl); err != nil {
		return Facts{}, fmt.Errorf("group %s: %w", group, err)
	}
	if err := f.readPrefix(ctx, cl); err != nil {
		return Facts{}, err
	}
	f.DeadLetters, err = readTopic(ctx, cl, f.DeadLetterName())
	if err != nil {
		return Facts{}, fmt.Errorf("the dead-letter topic %s: %w", f.DeadLetterName(), err)
	}
	return f, nil
}

func (f *Facts) readGroup(ctx context.Context, cl *kgo.Client) error {
	described, err := admin.DescribeGroups(ctx, cl, []string{f.Group})
	if err != nil {
		return err
	}
	for _, g := range described {
		if g.Err != nil {
			return g.Err
		}
		if err := g.CheckShare(); err != nil {
			return err
		}
		f.GroupExists = true
	}

	settings, err := admin.GroupSettings(ctx, cl, f.Group)
	f.OfGroup = settings[f.Group]
	return err
}

// readPrefix tolerates a refusal, because a team may have rights on only its own topics and groups.
func (f *Facts) readPrefix(ctx context.Context, cl *kgo.Client) error {
	cluster, err := kadm.NewClient(cl).BrokerMetadata(ctx)
	if err != nil {
		return err
	}
	settings, err := deadletters.BrokerSettings(ctx, cl, cluster.Controller) // Clients are told a live broker as the controller.
	f.Prefix, f.IsPrefixHidden = settings[dlq.BrokerPrefix], errors.Is(err, kerr.ClusterAuthorizationFailed)
	if f.IsPrefixHidden {
		return nil
	}
	return err
}

// readTopic returns nil for a topic that does not exist. It needs the same rights then, so that whoever can begin a queue can complete it.
func readTopic(ctx context.Context, cl *kgo.Client, name string) (*Topic, error) {
	adm := kadm.NewClient(cl)
	described, err := adm.ListTopics(ctx, name)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, errors.New("the command needs Describe on it")
	} else if err != nil {
		return nil, err
	}
	settings, err := retention.ReadTopic(ctx, cl.Request, name)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	usage.DropAddedReplicas(ctx, adm, described)

	maps.Copy(settings.Inherited, settings.Own)
	return &Topic{Name: name, Replicas: int16(usage.Replicas(described[name])), Settings: settings.Inherited}, described[name].Err
}

// AwaitStart returns when the group has a start offset in each of the partitions of a new queue. The group's coordinator creates the group
// and these offsets by itself, as soon as it learns of the topic.
func AwaitStart(ctx context.Context, cl *kgo.Client, topic string, partitions int32, group string) error {
	isPending := func(err error) bool { return errors.Is(err, errNotStarted) || client.IsRetriable(err) }
	return wait.Retry(ctx, wait.Backoff{First: 10 * time.Millisecond, Longest: 200 * time.Millisecond}, isPending, func() error {
		described, err := kadm.NewClient(cl).DescribeShareGroupOffsets(ctx, group)
		if err != nil {
			return err
		}
		if err := described[group].Err; err != nil {
			return err
		}
		if len(described[group].Offsets[topic]) < int(partitions) {
			return errNotStarted
		}
		return nil
	})
}

var errNotStarted = errors.New("the coordinator does not list them")

// Risks returns a line for each reason why an existing topic and a group can lose jobs.
func Risks(ctx context.Context, cl *kgo.Client, topic, group string) ([]string, error) {
	existing, err := readTopic(ctx, cl, topic)
	if err != nil {
		return nil, err
	}
	if existing == nil {
		return nil, kerr.UnknownTopicOrPartition
	}
	own, err := retention.ReadTopic(ctx, cl.Request, topic) // The brokers' retention.bytes does not apply to a topic that names a group.
	if err != nil {
		return nil, err
	}
	f, err := Read(ctx, cl, *existing, group)
	if err != nil {
		return nil, err
	}

	p := f.Plan()
	risks := append(TopicLosses(group, own.Own), p.Conflicts...)
	if f.DeadLetters == nil || p.GroupChanges[dlq.GroupTopic] != "" || p.GroupChanges[dlq.GroupCopies] != "" {
		risks = append(risks, "group "+group+" has no dead-letter topic with copies")
	}
	return risks, nil
}
