// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/service/connect/offsets"
)

// This file leads to where the topics that a sink has seen are stored: the status topic, or a standalone worker's file.

// rememberTopics is Spec.RememberTopics for any kind of worker.
func (a *attempt) rememberTopics(ctx context.Context, cl *kgo.Client, added []string) ([]string, error) {
	if !a.rt.options.Standalone {
		return a.handle.spec.rememberTopics(ctx, added)
	}

	// The file may outlast the cluster, and a topic that a new cluster lacks was not deleted.
	brokers, err := kadm.NewClient(cl).BrokerMetadata(ctx)
	if err != nil {
		return nil, err
	}
	return a.rt.seenTopics().Remember(ctx, a.name(), brokers.Cluster, added)
}

func (s Spec) rememberTopics(ctx context.Context, added []string) ([]string, error) {
	if s.RememberTopics == nil {
		return nil, nil
	}
	return s.RememberTopics(ctx, added)
}

func (rt *Runtime) seenTopics() offsets.SeenTopics {
	return offsets.SeenTopicsBeside(rt.worker.String("offset.storage.file.filename"))
}

// ForgetSeenTopics follows the deletion of a standalone worker's connector.
func (rt *Runtime) ForgetSeenTopics(ctx context.Context, connector string) error {
	return rt.seenTopics().Forget(ctx, connector)
}
