// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
)

// DetailsTimeout is short, since a screen is of use without the details of one broker.
const DetailsTimeout = 2 * time.Second

// Details asks all brokers that report their activity, and joins the answers of those that give one.
func (s *Snapshot) Details(ctx context.Context, cl *kgo.Client, ask activity.DetailsRequest) (all activity.Details) {
	ctx, cancel := context.WithTimeout(ctx, DetailsTimeout)
	defer cancel()
	answers := make([]activity.Details, len(s.Brokers))
	var asking sync.WaitGroup
	for i, b := range s.Brokers {
		if b.Reports && !b.Fenced && !b.Silent {
			// Details that cannot be read are left out.
			asking.Go(func() { answers[i], _ = brokercall.Details.Do(ctx, cl.Broker(int(b.ID)), ask) })
		}
	}
	asking.Wait()
	for _, d := range answers {
		all.Writers = append(all.Writers, d.Writers...)
		all.Services = append(all.Services, d.Services...)
		all.Shares = append(all.Shares, d.Shares...)
	}
	return all
}

// HasReports tells whether any broker reports its activity, which those of Apache Kafka do not.
func (s *Snapshot) HasReports() bool {
	return slices.ContainsFunc(s.Brokers, func(b Broker) bool { return b.Reports })
}
