// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"slices"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/security/acl"
)

const (
	// startingTime lets the other brokers of a new cluster register, and the services read their topics, before the first sample.
	startingTime        = 15 * time.Second
	setupSampleInterval = 5 * time.Second
	// gatheringTime is how long after its start a broker expects further brokers of a new cluster.
	gatheringTime = 10 * time.Minute
)

// WatchSetup samples activity.Setup until ctx ends. The permissions of files and the locks of share partitions can wait
// for a disk, which a report must not do.
func (r *Reporter) WatchSetup(ctx context.Context) {
	sampleAfterStart(ctx, r.SampleSetup)
}

func sampleAfterStart(ctx context.Context, sample func()) {
	for pause := startingTime; wait.Sleep(ctx, pause) == nil; pause = setupSampleInterval {
		sample()
	}
}

// SampleSetup takes one sample, which the next reports contain.
func (r *Reporter) SampleSetup() {
	s := activity.Setup{
		AbsentTopics: absentTopics(r.cfg.Image(), r.cfg.Live.Broker(), r.cfg.Voters(), time.Since(r.started), r.cfg.CreationFailed),
		Sessions:     r.cfg.Sessions(), ExposedFiles: len(r.cfg.Permissions().Open), FailedServices: r.failedServices(nil),
	}
	for _, p := range r.cfg.Delivery.Stats().Partitions {
		if p.Full {
			s.FullSharePartitions++
		}
	}
	r.setup.Store(&s)
}

// describeSetup returns the last sample, without what rights may not describe.
func (r *Reporter) describeSetup(rights *acl.Rights) (s activity.Setup) {
	if last := r.setup.Load(); last != nil {
		s = *last
	}
	if len(s.FailedServices) > 0 {
		s.FailedServices = r.failedServices(rights)
	}
	return s
}

func (r *Reporter) failedServices(rights *acl.Rights) []activity.Service {
	return slices.DeleteFunc(r.cfg.Services(rights.Quiet()), func(s activity.Service) bool { return s.Problem == "" })
}

// absentTopics leaves out the topics for which a cluster that is still starting may yet get enough brokers.
// isNeeded tells whether a client has waited for a topic.
func absentTopics(img *meta.Image, b *config.Broker, voters []int32, uptime time.Duration, isNeeded func(string) bool) []activity.AbsentTopic {
	// Only voters that are brokers too tell how many brokers a cluster is meant to have.
	mayGrow := uptime < gatheringTime && slices.ContainsFunc(voters, func(id int32) bool { return img.Broker(id) == nil })
	if mayGrow && slices.ContainsFunc(voters, func(id int32) bool { return img.Controller(id) == nil }) {
		return nil // A voter has yet to start.
	}

	all := []activity.AbsentTopic{
		{Topic: internaltopic.Offsets, Setting: "offsets.topic.replication.factor", Factor: int(b.Offsets.TopicReplication)},
		{Topic: internaltopic.Transactions, Setting: "transaction.state.log.replication.factor", Factor: int(b.Txn.TopicReplication)},
		{Topic: internaltopic.ShareState, Setting: "share.coordinator.state.topic.replication.factor", Factor: int(b.ShareState.TopicReplication)},
	}
	return slices.DeleteFunc(all, func(t activity.AbsentTopic) bool {
		// Settings that were written before share groups existed leave their factor at 3, which is harmless until such a group is used.
		mayBeHarmless := mayGrow || t.Topic == internaltopic.ShareState
		return img.Topic(t.Topic) != nil || (mayBeHarmless && !isNeeded(t.Topic))
	})
}
