// SPDX-License-Identifier: Apache-2.0

package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/span"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/security/acl"
)

// Release is the version of the program, which nodes report to the console. It is set before a node
// starts.
var Release = "embedded"

// maxReported bounds each list in activity.Node.
const maxReported = 200

var reports = sync.Pool{New: func() any { return new(activity.Report) }}

// reportActivity returns a page of the node's report, without what the client may not describe.
func (n *Node) reportActivity(ctx context.Context, req activity.Request, rights *acl.Rights) ([]byte, error) {
	report := reports.Get().(*activity.Report)
	defer reports.Put(report)
	report.Reset()
	if req.HistoryOf != "" {
		if !rights.May(acl.Topic, acl.Describe, req.HistoryOf) {
			return nil, kerr.TopicAuthorizationFailed
		}
		return report.Page(activity.Request{}, &activity.Node{History: n.metrics.History(req.HistoryOf)})
	}
	self := n.describeSelf()
	self.SchemaRefusals = n.services.schemaRefusals(rights)
	self.Clients, self.Requests, self.History = n.clients(), n.metrics.RequestTimes(time.Now()), n.metrics.History("").After(req.After)
	pace := newPacer(req.Background)
	n.reportGroups(ctx, report, rights, pace) // before the log ends, so that no commit is beyond them
	self.Damage = n.reportTopics(report, rights, req.Background, pace)
	return report.Page(req, &self)
}

// describeSelf returns what causes depend on, except for damage.
func (n *Node) describeSelf() activity.Node {
	b, img, throttled := n.live.Broker(), n.Image(), n.quotas.metrics().Throttled()
	self := activity.Node{
		Now: n.cfg.Now(), Release: Release, MetadataVersion: img.Version(), Draining: plan.Draining(img, b.NodeID),
		Certificates: map[string]time.Time{}, OpenListeners: append(openListeners(b), exposedListeners(b)...),
		FailedLogins: n.metrics.FailedLogins(time.Now()), Throttled: throttled[:min(len(throttled), maxReported)],
	}
	self.OpenFiles, self.FileLimit = metrics.OpenFiles()
	for listener, e := range n.certificates.all() {
		if end := e.Expires(); !end.IsZero() {
			self.Certificates[listener] = end
		}
	}
	unloaded := func(topic string, troubles []coord.Trouble) {
		for _, t := range troubles {
			if t.Failing != nil {
				self.Unloaded = append(self.Unloaded, fmt.Sprintf("%s-%d", topic, t.Partition))
			}
		}
	}
	unloaded(internaltopic.Offsets, n.groups.Troubles())
	unloaded(internaltopic.Transactions, n.txns.Troubles())
	if troubles := n.groupAPI.ShareTroubles; troubles != nil {
		unloaded(internaltopic.ShareState, troubles())
	}
	return self
}

// clients returns the most frequent kinds of connections.
func (n *Node) clients() (all []activity.Clients) {
	counts := map[activity.Clients]int{}
	for _, c := range n.server.OpenConns() {
		who := c.Identity()
		counts[activity.Clients{Principal: who.Principal, Listener: who.Listener, Software: softwareText(c.Software())}]++
	}
	for c, count := range counts {
		c.Connections = count
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b activity.Clients) int {
		return cmp.Or(b.Connections-a.Connections, cmp.Compare(a.Software, b.Software), cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Listener, b.Listener))
	})
	return all[:min(len(all), maxReported)]
}

func (n *Node) reportGroups(ctx context.Context, report *activity.Report, rights *acl.Rights, pace *pacer) {
	for _, p := range n.groups.Owned() {
		pace.step()
		var groups []activity.Group // of its own for each read, because one that ctx ended may still run
		if n.groups.Read(ctx, p, func(s *group.Shard) { groups = s.Report(time.Now()) }) != nil {
			continue
		}
		for _, g := range groups {
			if rights.May(acl.Group, acl.Describe, g.ID) {
				g.Commits = slices.DeleteFunc(g.Commits, func(c activity.Commit) bool { return !rights.May(acl.Topic, acl.Describe, c.Topic) })
				report.AddGroup(&g)
			}
		}
	}
}

// belowMinISR takes the lock of a partition only if replicas are missing.
func belowMinISR(p *replica.Partition, state *meta.Partition) bool {
	return len(state.ISR) < len(state.Replicas) && p.Status().UnderMin
}

func reportedRetention(c storage.LogConfig) int64 {
	switch {
	case c.Delete && c.Retention >= 0 && c.Retention != span.Forever:
		return c.Retention.Milliseconds()
	case c.Compact:
		return activity.Compacted
	}
	return activity.Forever
}

func appendDamage(all []activity.Damage, p *replica.Partition) []activity.Damage {
	d := p.Damage()
	if len(d.Open)+len(d.Lost) == 0 || len(all) == maxReported {
		return all
	}
	x := activity.Damage{Topic: p.Topic(), Partition: p.Index(), Damaged: len(d.Open)}
	for _, r := range d.Lost {
		x.Lost += r.Next - r.First
	}
	return append(all, x)
}
