// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/service/console/source"
)

func (d dirView) facts() diagnose.Disk {
	return diagnose.Disk{Path: d.path, Failed: d.failed, Cordoned: d.cordoned, Total: d.total, Free: d.avail}
}

// fetchReports asks the brokers for the partial failures that they know of.
func (v *clusterView) fetchReports(ctx context.Context, cl *kgo.Client) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()

	reports := make([]diagnose.Broker, len(v.Brokers))
	var asking sync.WaitGroup
	for i, b := range v.Brokers {
		if v.unresponsive[b.ID] == nil {
			asking.Go(func() {
				reports[i] = source.AskBroker(ctx, cl, diagnose.Broker{ID: b.ID, Address: b.Address, Fenced: b.Fenced})
			})
		}
	}
	asking.Wait()

	v.reports = map[int32]diagnose.Broker{}
	for i, b := range v.Brokers {
		v.reports[b.ID] = reports[i]
	}
}

// bestInformed returns the address of the unfenced broker with the most recent view, or "" if none reports that it knows a controller.
func (v *clusterView) bestInformed() string {
	best := diagnose.Broker{}
	for _, b := range v.Brokers {
		if r := v.reports[b.ID]; r.Reporting() && !r.Fenced && r.BetterInformedThan(best) {
			best = r
		}
	}
	return best.Address
}

// mayBeOutdated tells whether the view may have come from a broker that responds, and does not follow the controllers.
func (v *clusterView) mayBeOutdated() bool {
	for _, r := range v.reports {
		if r.Reporting() && (r.Fenced || r.NoController || len(r.Conditions) > 0) {
			return true
		}
	}
	return false
}

// causes returns those of brokers, disks, partitions and the quorum.
func (v *clusterView) causes(r *StatusReport, now time.Time) []diagnose.Cause {
	f := &diagnose.Facts{Quorum: v.quorum}
	for _, b := range v.Brokers {
		x := diagnose.Broker{ID: b.ID, Address: b.Address, Fenced: b.Fenced, Silent: v.unresponsive[b.ID] != nil}
		report := v.reports[b.ID]
		x.Port = admin.PortOf(v.unresponsive[b.ID])
		if b.Fenced {
			x.Port = report.Port
		}
		x.Responds = report.Responds
		x.Node = activity.Node{Now: report.Now, NoController: report.NoController, Conditions: report.Conditions}
		for _, d := range v.dirs[b.ID] {
			x.Disks = append(x.Disks, d.facts())
		}
		for _, p := range client.SortedPartitions(v.damage) {
			d := activity.Damage{Topic: p.Topic, Partition: p.Partition, Damaged: len(v.damage[p][b.ID].Damaged)}
			d.Gaps = len(v.damage[p][b.ID].Gaps)
			for _, lost := range v.damage[p][b.ID].Lost {
				d.Lost += lost[1] - lost[0]
			}
			x.Damage = append(x.Damage, d)
		}
		f.Brokers = append(f.Brokers, x)
	}
	for _, p := range v.Partitions {
		f.NoteReplicas(p.Topic, len(p.Replicas))
	}
	for _, u := range r.Unhealthy {
		p := diagnose.Partition{Topic: u.Topic, Leader: u.Leader, OutOfSync: u.Replicas, BelowMinISR: u.State == belowMin}
		if u.Leader >= 0 {
			p.OutOfSync = diagnose.OutOfSync(u.Replicas, u.InSync,
				v.Moving[client.TopicPartition{Topic: u.Topic, Partition: u.Partition}].AddingReplicas)
		}
		f.Partitions = append(f.Partitions, p)
	}
	return diagnose.Causes(f, now)
}
