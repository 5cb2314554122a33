// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/diagnose/activity"
)

// detailsTimeout is short, since a screen is of use without the details of one broker.
const detailsTimeout = 2 * time.Second

// details asks all brokers that report their activity, and joins the answers of those that give one.
func (c *call) details(cl *kgo.Client, ask activity.DetailsRequest) (all activity.Details) {
	ctx, cancel := context.WithTimeout(c.ctx, detailsTimeout)
	defer cancel()
	content, _ := json.Marshal(ask) // strings and numbers
	answers := make([]activity.Details, len(c.seen.Brokers))
	var asking sync.WaitGroup
	for i, b := range c.seen.Brokers {
		if b.Reports && !b.Fenced && !b.Silent {
			asking.Go(func() { answers[i] = askDetails(ctx, cl.Broker(int(b.ID)), content) })
		}
	}
	asking.Wait()
	for _, d := range answers {
		all.Writers, all.Shares = append(all.Writers, d.Writers...), append(all.Shares, d.Shares...)
	}
	return all
}

func askDetails(ctx context.Context, b *kgo.Broker, content []byte) (d activity.Details) {
	req := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}
	req.UnknownTags.Set(activity.DetailsTag, content)
	if resp, err := req.RequestWith(ctx, b); err == nil {
		resp.UnknownTags.Each(func(tag uint32, content []byte) {
			if tag == activity.DetailsTag {
				_ = json.Unmarshal(content, &d) // else there are no details
			}
		})
	}
	return d
}

// writers returns connections that produce. Like the clients of a broker, they need Describe on the cluster.
func (c *call) writers(ask activity.DetailsRequest) []activity.Writer {
	if !c.visible().Cluster {
		return nil
	}
	return c.details(c.client(), ask).Writers
}

// clientsOf names the connected clients of producers, by producer id.
func (c *call) clientsOf(producers ...int64) map[int64]string {
	const maxAsked = 2000 // fit into a request
	names := map[int64]string{}
	if len(producers) > 0 {
		for _, w := range c.writers(activity.DetailsRequest{Producers: producers[:min(len(producers), maxAsked)]}) {
			names[w.Producer] = cmp.Or(w.Client, "a client") + " at " + w.Host
		}
	}
	return names
}
