// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The tests that need a broker are in package admin_test, because package brokertest imports this one. They use these names.

var (
	AddExcesses  = addExcesses
	LinkResponse = linkResponse
	WithoutEnded = withoutEnded
)

// ReadAges repeats the reads of ObserveGroup that depend on the members.
func (o *Observation) ReadAges(ctx context.Context, cl *kgo.Client, topics kadm.TopicDetails) {
	o.readUncommitted(ctx, cl, topics)
	o.readFinished(ctx, cl, topics)
}

// MoveAfter changes the time of the observation.
func (o *Observation) MoveAfter(earlier *Observation, d time.Duration) { o.at = earlier.at.Add(d) }
