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
		AbsentTopics: absentTopics(r.cfg.Image(), r.cfg.Live.Broker(), r.cfg.Voters(), r.cfg.CreationFailed),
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

func absentTopics(img *meta.Image, b *config.Broker, voters []int32, creationFailed func(topic string) bool) []activity.AbsentTopic {
	// A voter that has never registered has yet to start, and may turn out to be the broker that is missing.
	if slices.ContainsFunc(voters, func(id int32) bool { return img.Controller(id) == nil }) {
		return nil
	}

	all := []activity.AbsentTopic{
		{Topic: internaltopic.Offsets, Setting: "offsets.topic.replication.factor", Factor: int(b.Offsets.TopicReplication)},
		{Topic: internaltopic.Transactions, Setting: "transaction.state.log.replication.factor", Factor: int(b.Txn.TopicReplication)},
	}
	// Settings that were written before share groups existed leave this factor at 3, which is harmless until such a group is used.
	if creationFailed(internaltopic.ShareState) {
		all = append(all, activity.AbsentTopic{
			Topic: internaltopic.ShareState, Setting: "share.coordinator.state.topic.replication.factor", Factor: int(b.ShareState.TopicReplication),
		})
	}
	return slices.DeleteFunc(all, func(t activity.AbsentTopic) bool { return img.Topic(t.Topic) != nil })
}
