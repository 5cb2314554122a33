// SPDX-License-Identifier: Apache-2.0

package brokers

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/bytesize"
	"gregor/internal/client"
	"gregor/internal/client/observe"
	"gregor/internal/client/reassign"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/area/configs"
	"gregor/internal/service/console/route"
	"gregor/internal/service/console/view"
)

type diskRow struct {
	Broker      int32
	Path        string
	Total, Free int64
	Used        float64       // share
	Growth      int64         // bytes a second
	FullIn      time.Duration // Unknown: not within a year
	Replicas    int
	Cordoned    bool
	Largest     []largeTopic
	view.Health
}

type largeTopic struct {
	diagnose.TopicSize
	WaitsForGroups bool
}

var diskStates = map[diagnose.Kind]string{
	"":                      "In service",
	diagnose.DiskFailed:     "Disk failed",
	diagnose.DiskHangs:      "Disk hangs",
	diagnose.DiskSlow:       "Disk slow",
	diagnose.DiskSaturated:  "Disk saturated",
	diagnose.DiskFull:       "Disk full",
	diagnose.DiskNearlyFull: "Disk nearly full",
	diagnose.DiskCordoned:   "Cordoned",
}

// noTopics is for rows that are shown without their largest topics.
func noTopics(string) bool { return false }

func diskRows(b *observe.Broker, visible func(topic string) bool, waitsForGroups map[string]bool) (rows []diskRow) {
	const year = 365 * 24 * time.Hour
	for i, d := range b.Disks {
		kind, severity := b.DiskState(d)
		row := diskRow{
			Broker: b.ID, Path: d.Path, Total: d.Total, Free: d.Free, Replicas: d.Replicas, Cordoned: d.Cordoned,
			Used: observe.Unknown, Growth: int64(b.Growth[i]), FullIn: observe.Unknown,
			Health: view.HealthOf(severity, diskStates[kind]),
		}
		for _, t := range d.Largest {
			if visible(t.Topic) {
				row.Largest = append(row.Largest, largeTopic{t, waitsForGroups[t.Topic]})
			}
		}
		if kind == "" && (b.Silent || (b.Fenced && !b.Responds)) {
			row.Health = view.HealthOf(view.Idle, "Unknown")
		}
		if d.Total > 0 {
			row.Used = math.Floor(100*float64(d.Total-d.Free)/float64(d.Total)) / 100
		}
		if row.Growth > 0 && d.Free/row.Growth < int64(year.Seconds()) {
			row.FullIn = time.Duration(d.Free/row.Growth) * time.Second
		}
		if b.Fenced || b.Silent {
			row.Health = view.HealthOf(view.Idle, "Last known")
		}
		rows = append(rows, row)
	}
	return rows
}

type diskName struct {
	Broker int32
	Path   string
}

// findDisk returns a broker and the index of one of its disks.
func findDisk(c *route.Call, name diskName) (*observe.Broker, int, error) {
	_, b, err := findBroker(c, name.Broker)
	if err != nil {
		return nil, 0, err
	}
	i := slices.IndexFunc(b.Disks, func(d diagnose.Disk) bool { return d.Path == name.Path })
	if i < 0 {
		return nil, 0, route.NotFound("Broker %d has no such log directory.", b.ID)
	}
	return b, i, nil
}

func brokerSetting(b *observe.Broker, name, value string) configs.ConfigChange {
	return configs.ConfigChange{ConfigOwner: configs.ConfigOwner{Kind: "broker", Name: fmt.Sprint(b.ID)}, Setting: name, Value: value}
}

func cordonDisk(c *route.Call, in struct {
	diskName
	Cordon bool
}) (*route.Plan, error) {
	b, index, err := findDisk(c, in.diskName)
	if err != nil {
		return nil, err
	}
	if err := c.Need(acl.Cluster, acl.AlterConfigs, acl.ClusterName); err != nil {
		return nil, err
	}
	if in.Cordon && b.Disks[index].Cordoned {
		return &route.Plan{Summary: in.Path + " is cordoned already."}, nil
	}
	if !in.Cordon && !b.Disks[index].Cordoned {
		return &route.Plan{Summary: in.Path + " is not cordoned."}, nil
	}

	var paths []string
	for i, d := range b.Disks {
		if (i == index && in.Cordon) || (i != index && d.Cordoned) {
			paths = append(paths, d.Path)
		}
	}
	everything := len(paths) == len(b.Disks)
	if everything {
		paths = []string{"*"}
	}
	p, err := configs.Set(c, brokerSetting(b, "cordoned.log.dirs", strings.Join(paths, ",")))
	if err != nil {
		return nil, err
	}
	p.Rows = nil
	p.Summary = in.Path + " gets new replicas again."
	if in.Cordon {
		p.Summary = in.Path + " keeps its replicas and gets no new ones."
	}
	p.Done = p.Summary
	if everything {
		p.Warning = "The broker has no other directory for new replicas."
	}
	return p, nil
}

// moveToDisk moves a broker's replicas of a topic to one of its disks.
func moveToDisk(c *route.Call, in struct {
	diskName
	Topic string
}) (*route.Plan, error) {
	b, index, err := findDisk(c, in.diskName)
	if err != nil {
		return nil, err
	}
	s, t, err := c.Topic(in.Topic)
	if err != nil {
		return nil, err
	}
	if err := c.Require(acl.Cluster, acl.Alter, acl.ClusterName); err != nil {
		return nil, err
	}
	var size int64
	moves := map[reassign.Replica]string{}
	hosted := s.Hosted(t.Name).On(b.ID)
	for i := range int32(len(t.Partitions)) {
		if r := hosted.Replica(i); r != nil && int(r.Dir) != index {
			moves[reassign.Replica{TopicPartition: client.TopicPartition{Topic: t.Name, Partition: i}, Broker: b.ID}] = in.Path
			size += r.Size
		}
	}
	if free := b.Disks[index].Free; free >= 0 && size > free {
		return nil, route.Invalid("The replicas take %s, and the disk has %s left.", bytesize.Text(size), bytesize.Text(free))
	}
	if len(moves) == 0 {
		return &route.Plan{Summary: fmt.Sprintf("Broker %d has no replica of %s on another disk.", b.ID, t.Name)}, nil
	}

	c.DependOn("the replicas are %#v", moves)
	what := diagnose.Count(len(moves), "replica") + " of " + t.Name
	return &route.Plan{
		Summary: fmt.Sprintf("Moves %s (%s) to %s.", what, bytesize.Text(route.AsShown(c, "size", size)), in.Path),
		Done:    "The move of " + what + " has begun.",
		Apply: func() error {
			_, refused, err := reassign.AlterDirs(c.Ctx, c.Client(), moves)
			if err != nil {
				return err
			}
			if len(refused) > 0 {
				return route.Invalid("The broker refuses to move %s.", diagnose.Count(len(refused), "replica"))
			}
			return nil
		},
	}, nil
}
