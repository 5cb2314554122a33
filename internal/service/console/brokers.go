// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/source"
)

func init() {
	areas = append(areas, area{name: "brokers", routes: func() []route {
		return []route{
			read("brokers", "Describe on the cluster", readBrokers),
			read("broker", "Describe on the cluster", readBroker),
			change("brokers/balance", "Alter and AlterConfigs on the cluster, AlterConfigs on the topics", balanceBrokers),
			change("disk/cordon", "AlterConfigs on the cluster", cordonDisk),
			change("disk/move", "Alter on the cluster", moveToDisk),
		}
	}})
}

func (c *call) clusterSnapshot() (*source.Snapshot, error) {
	return c.snapshotWith(acl.Cluster, acl.Describe, acl.ClusterName)
}

func (c *call) broker(id int32) (*source.Broker, error) {
	s, err := c.clusterSnapshot()
	if err != nil || s.Broker(id) == nil {
		return nil, cmp.Or(err, notFound("There is no such broker."))
	}
	return s.Broker(id), nil
}

type brokerRow struct {
	ID                     int32
	Address, Rack, Release string
	Leaders, Replicas      int
	Size                   int64
	Fullest                float64 // the share of a disk that is used
	DiskSeverity           diagnose.Severity
	Draining               bool
	health
}

type diskRow struct {
	Broker      int32
	Path        string
	Total, Free int64
	Used        float64       // share
	Growth      int64         // bytes a second
	FullIn      time.Duration // Unknown: not within a year
	Replicas    int
	Cordoned    bool
	Largest     []diagnose.TopicSize
	health
}

func diskRows(b *source.Broker, visible func(topic string) bool) (rows []diskRow) {
	const year = 365 * 24 * time.Hour
	states := map[diagnose.Kind]string{"": "In service", diagnose.DiskFailed: "Disk failed", diagnose.DiskFull: "Disk full", diagnose.DiskNearlyFull: "Disk nearly full", diagnose.DiskCordoned: "Cordoned"}
	for i, d := range b.Disks {
		kind, severity := d.State()
		row := diskRow{
			Broker: b.ID, Path: d.Path, Total: d.Total, Free: d.Free, Used: source.Unknown, Growth: int64(b.Growth[i]), FullIn: source.Unknown,
			Replicas: d.Replicas, Cordoned: d.Cordoned, health: healthOf(severity, states[kind]),
			Largest: slices.DeleteFunc(slices.Clone(d.Largest), func(t diagnose.TopicSize) bool { return !visible(t.Topic) }),
		}
		if d.Total > 0 {
			row.Used = math.Floor(100*float64(d.Total-d.Free)/float64(d.Total)) / 100
		}
		if row.Growth > 0 && d.Free/row.Growth < int64(year.Seconds()) {
			row.FullIn = time.Duration(d.Free/row.Growth) * time.Second
		}
		if b.Fenced || b.Silent {
			row.health = healthOf(idle, "Last known")
		}
		rows = append(rows, row)
	}
	return rows
}

func brokerRowOf(b *source.Broker) brokerRow {
	row := brokerRow{
		ID: b.ID, Address: b.Address, Rack: b.Rack, Release: b.Release, Leaders: b.Leaders, Replicas: b.Replicas,
		Size: source.Unknown, Fullest: source.Unknown, Draining: b.Draining, health: healthOf("", "In service"),
	}
	for _, d := range diskRows(b, func(string) bool { return false }) {
		row.Size, row.Fullest = b.Size, max(row.Fullest, d.Used)
		if d.Urgency > row.Urgency {
			row.health, row.DiskSeverity = d.health, d.Severity
		}
	}
	switch {
	case b.Fenced && b.Port == diagnose.Refuses:
		row.health = healthOf(diagnose.Problem, "Stopped")
	case b.Fenced:
		row.health = healthOf(diagnose.Problem, "Fenced")
	case b.Silent:
		row.health = healthOf(diagnose.Problem, "No response")
	case b.Draining && b.Replicas == 0:
		row.health = healthOf(idle, "Drained")
	case b.Draining:
		row.health = healthOf(idle, "Draining")
	}
	return row
}

func brokerRows(s *source.Snapshot) (rows []brokerRow) {
	for i := range s.Brokers {
		rows = append(rows, brokerRowOf(&s.Brokers[i]))
	}
	return rows
}

type brokersPage struct {
	Brokers []brokerRow
	Disks   []diskRow
	Moving  int // partitions
	Balance moveProgress
}

func readBrokers(c *call, _ none) (brokersPage, error) {
	s, err := c.clusterSnapshot()
	if err != nil {
		return brokersPage{}, err
	}
	page := brokersPage{Brokers: brokerRows(s), Moving: s.Moving, Balance: c.mover.progress()}
	for i := range s.Brokers {
		page.Disks = append(page.Disks, diskRows(&s.Brokers[i], func(string) bool { return false })...)
	}
	return page, nil
}

type brokerPage struct {
	brokerRow
	Reports bool
	// Needed counts the partitions that have their only in-sync replica here.
	Needed   int
	Causes   []diagnose.Cause
	Traffic  traffic
	Disks    []diskRow
	Damage   []activity.Damage
	Clients  []activity.Clients
	Requests []activity.RequestTimes
}

func readBroker(c *call, in struct{ Broker int32 }) (brokerPage, error) {
	b, err := c.broker(in.Broker)
	if err != nil {
		return brokerPage{}, err
	}
	page := brokerPage{brokerRow: brokerRowOf(b), Reports: b.Reports, Disks: diskRows(b, c.visible().Topic), Clients: b.Clients, Requests: b.Requests}
	if len(b.History) > 0 {
		page.Traffic = *trafficOf(activity.Sum(b.History[0].Slot, b.History.Last(), b.History))
	}
	page.Causes = causesAffecting(c.causes(c.seen), "brokers", fmt.Sprint(b.ID))
	page.Damage = slices.DeleteFunc(slices.Clone(b.Damage), func(d activity.Damage) bool { return !c.visible().Topic(d.Topic) })
	for _, t := range c.seen.Topics {
		page.Needed += countOf(t.Partitions, func(p source.Partition) bool { return len(p.ISR) == 1 && p.Leader == b.ID })
	}
	return page, nil
}
