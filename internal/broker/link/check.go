// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/protocol/apierror"
)

// check tells what a new link would do. It only reads, in both clusters.
func (s *Service) check(ctx context.Context, img *meta.Image, req *linkstatus.Request) (*linkstatus.Preview, error) {
	link := meta.Link{Name: req.Link, Topics: req.Topics, Groups: req.Groups, Schemas: req.Schemas}
	if err := checkNewLink(img, &link); err != nil {
		return nil, err
	}
	selector, err := plan.NewSelector(&link, s.cfg.Services)
	if err != nil {
		return nil, err
	}
	if s.cfg.Open == nil {
		return nil, errNoClient
	}

	source := s.open(link.Name)
	defer source.Close()
	found, err := survey(ctx, source, img, selector)
	if err != nil {
		return nil, apierror.New(kerr.InvalidConfig, "%v", err)
	}
	if found.Cluster.ID == img.ClusterID() {
		return nil, apierror.New(kerr.InvalidConfig, "The source is this cluster. Check bootstrap.servers in %s.properties.", link.Name)
	}

	preview := found.Preview(selector, s.cfg.TopicDefault)
	preview.Broker = s.cfg.NodeID
	return preview, nil
}

func survey(ctx context.Context, source Source, img *meta.Image, selector *plan.Selector) (*plan.Survey, error) {
	cluster, err := source.Describe(ctx, nil)
	if err != nil {
		return nil, err
	}
	s := &plan.Survey{Cluster: cluster, Topics: plan.SortTopics(img, selector, cluster), Brokers: img.BrokerCount()}
	s.Settings, err = source.TopicSettings(ctx, s.Topics.New)
	if err != nil {
		return nil, err
	}
	s.Partitions = surveyPartitions(ctx, source, cluster, s.Topics.New)

	s.Groups, s.GroupsErr = source.Groups(ctx, func(string) bool { return true })
	var ids []string
	for _, g := range s.Groups {
		if selector.Group(g.ID) {
			ids = append(ids, g.ID)
		}
	}
	listed, err := source.GroupsWithSettings(ctx)
	s.Configured, s.ConfiguredErr = map[string]meta.Settings{}, err
	for _, id := range listed {
		if selector.Group(id) {
			ids = append(ids, id)
			s.Configured[id] = img.Settings(meta.GroupResource, id)
		}
	}
	s.GroupSettings, err = source.GroupSettings(ctx, slices.Compact(slices.Sorted(slices.Values(ids))))
	if err != nil {
		return nil, err
	}

	if access, err := source.Access(ctx); err != nil {
		s.UnreadAccess = []string{"ACLs, quotas and users: " + err.Error()}
	} else {
		s.UnreadAccess = access.Unread
	}
	return s, nil
}

// surveyPartitions asks every leader, which also shows whether this broker reaches it.
func surveyPartitions(ctx context.Context, source Source, cluster *plan.Cluster, topics []string) map[string][]plan.PartitionSurvey {
	found, byLeader := map[string][]plan.PartitionSurvey{}, map[int32][]plan.Position{}
	for _, name := range topics {
		t := cluster.Topics[name]
		found[name] = make([]plan.PartitionSurvey, len(t.Leaders))
		for i, leader := range t.Leaders {
			if leader.Broker < 0 {
				found[name][i].ReadErr = errNoLeader
				continue
			}
			p := plan.Position{Topic: name, TopicID: t.ID, Partition: int32(i), LeaderEpoch: leader.Epoch}
			byLeader[leader.Broker] = append(byLeader[leader.Broker], p)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	var all sync.WaitGroup
	for broker, positions := range byLeader {
		all.Go(func() {
			for i, partition := range surveyLeader(ctx, source, broker, positions) {
				found[positions[i].Topic][positions[i].Partition] = partition
			}
		})
	}
	all.Wait()
	return found
}

func surveyLeader(ctx context.Context, source Source, broker int32, positions []plan.Position) []plan.PartitionSurvey {
	starts := source.Starts(ctx, broker, positions)
	ends := source.Ends(ctx, broker, positions)

	// A fetch at the end shows whether the user may read, and moves hardly any records.
	samples := make([]plan.Sample, len(positions))
	for i, p := range positions {
		p.Offset = max(ends[i].Offset, 0)
		samples[i] = plan.Sample{Position: p, MaxBytes: 1}
	}
	fetched := source.Sample(ctx, broker, samples, 1)
	sizes := source.Sizes(ctx, broker, positions)

	found := make([]plan.PartitionSurvey, len(positions))
	for i := range found {
		found[i] = plan.PartitionSurvey{Start: starts[i], End: ends[i], Size: sizes[i], ReadErr: fetched[i].Err}
	}
	return found
}
