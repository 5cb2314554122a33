// SPDX-License-Identifier: Apache-2.0

package source

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/diagnose/activity"
)

// DetailsTimeout is short, since a screen is of use without the details of one broker.
const DetailsTimeout = 2 * time.Second

// Details asks all brokers that report their activity, and joins the answers of those that give one.
func (s *Snapshot) Details(ctx context.Context, cl *kgo.Client, ask activity.DetailsRequest) (all activity.Details) {
	ctx, cancel := context.WithTimeout(ctx, DetailsTimeout)
	defer cancel()
	content, _ := json.Marshal(ask) // Strings and numbers always have a JSON form.
	answers := make([]activity.Details, len(s.Brokers))
	var asking sync.WaitGroup
	for i, b := range s.Brokers {
		if b.Reports && !b.Fenced && !b.Silent {
			asking.Go(func() { answers[i] = askDetails(ctx, cl.Broker(int(b.ID)), content) })
		}
	}
	asking.Wait()
	for _, d := range answers {
		all.Writers = append(all.Writers, d.Writers...)
		all.Shares = append(all.Shares, d.Shares...)
	}
	return all
}

func askDetails(ctx context.Context, b *kgo.Broker, content []byte) (d activity.Details) {
	req := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}
	req.UnknownTags.Set(activity.DetailsTag, content)
	resp, err := req.RequestWith(ctx, b)
	if err != nil {
		return d
	}
	resp.UnknownTags.Each(func(tag uint32, content []byte) {
		if tag == activity.DetailsTag {
			_ = json.Unmarshal(content, &d) // Details that cannot be read are left out.
		}
	})
	return d
}

// HasReports tells whether any broker reports its activity, which those of Apache Kafka do not.
func (s *Snapshot) HasReports() bool {
	return slices.ContainsFunc(s.Brokers, func(b Broker) bool { return b.Reports })
}
