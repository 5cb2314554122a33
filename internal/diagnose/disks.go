// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/bytesize"
	"gregor/internal/diagnose/activity"
)

// Shares of free space below which a disk is a warning, and a problem.
const (
	LowFreeShare      = 0.10
	criticalFreeShare = 0.02
)

// State returns what is wrong with a disk; both are empty if nothing is.
func (d Disk) State() (Kind, Severity) {
	switch {
	case d.Failed:
		return DiskFailed, Problem
	case d.Total > 0 && d.Free == 0:
		return DiskFull, Problem
	case d.Total > 0 && d.Free > 0 && float64(d.Free) < LowFreeShare*float64(d.Total):
		return DiskNearlyFull, problemIf(float64(d.Free) < criticalFreeShare*float64(d.Total))
	case d.Cordoned:
		return DiskCordoned, Warning
	}
	return "", ""
}

func (d Disk) unusable() bool {
	kind, _ := d.State()
	return kind == DiskFailed || kind == DiskFull
}

func (d Disk) isFull() bool {
	kind, _ := d.State()
	return kind == DiskFull
}

func (d Disk) lacksSpace() bool {
	kind, _ := d.State()
	return kind == DiskFull || kind == DiskNearlyFull
}

// roomBeside tells whether another running broker has a disk that can take replicas.
func (f *Facts) roomBeside(id int32) bool {
	return slices.ContainsFunc(f.Brokers, func(b Broker) bool {
		return b.ID != id && !b.Fenced && !b.Silent && !b.Draining && slices.ContainsFunc(b.Disks, func(d Disk) bool {
			kind, _ := d.State()
			return kind == ""
		})
	})
}

func (b *Broker) diskCauses(roomElsewhere bool) (causes []Cause) {
	for _, d := range b.Disks {
		if b.lacksInodes(d) {
			causes = append(causes, inodeCause(b.ID, d))
			continue
		}

		var c Cause
		kind, severity := d.State()
		switch kind {
		case DiskFailed:
			c = brokerCause(kind, b.ID, "A disk of broker %d has failed", Say("{} is offline. The broker's log has the first error; repair or replace the disk and restart the broker.", Name(d.Path)))
			c.Command = Command("cluster status")
		case DiskFull:
			c = brokerCause(kind, b.ID, "The disk of broker %d is full", Say("{} has 0 of {} left. Partitions with their leader on it refuse writes.", Name(d.Path), bytesize.Text(d.Total)))
			b.recommendSpace(&c, d, roomElsewhere)
		case DiskNearlyFull:
			c = brokerCause(kind, b.ID, "The disk of broker %d is nearly full",
				Say("{} has {} of {} left.", Name(d.Path), bytesize.Text(d.Free), bytesize.Text(d.Total)))
			b.recommendSpace(&c, d, roomElsewhere)
		case DiskCordoned:
			c = brokerCause(kind, b.ID, "A disk of broker %d is cordoned", Say("{} gets no new replicas.", Name(d.Path)))
			c.Command = b.uncordonCommand(d.Path)
			c.Action = &Action{"Uncordon…", "cordon", map[string]any{"broker": b.ID, "path": d.Path, "cordon": false}}
		default:
			continue
		}
		if c.Command == "" && d.lacksSpace() {
			c = c.withRemedy("Free space, or enlarge the disk.")
		}
		c.Severity = severity
		c.Subject += ":" + d.Path
		causes = append(causes, c)
	}
	return causes
}

// uncordonCommand leaves the broker's other disks as they are.
func (b *Broker) uncordonCommand(path string) string {
	var others []string
	for _, d := range b.Disks {
		if d.Cordoned && d.Path != path {
			others = append(others, d.Path)
		}
	}
	return Command("config set broker:{}", b.ID, "cordoned.log.dirs="+strings.Join(others, ","))
}

// recommendSpace proposes a shorter retention first, because it frees space sooner than a move. Neither helps if
// other files fill the volume.
func (b *Broker) recommendSpace(c *Cause, d Disk, roomElsewhere bool) {
	if slices.Contains(b.TakenOver, d.Path) {
		d.recommendFinishing(c)
		return
	}
	if used := d.Total - d.Free; d.Logs > 0 && d.Logs < used/10 {
		c.Detail = c.Detail.and("Its topics take only {}, so look for other files on that volume.", bytesize.Text(d.Logs))
		return
	}
	b.recommendDeleting(c, d)
	if !roomElsewhere {
		return
	}
	c.Detail = c.Detail.and("Other brokers have room, so moving partitions to them may help.")
	c.Alternative = Command("cluster balance")
	if c.Command == "" {
		c.Command, c.Alternative = c.Alternative, ""
	}
}

// recommendDeleting names the groups that hold records of the largest topic, because a shorter retention would not free those.
func (b *Broker) recommendDeleting(c *Cause, d Disk) {
	i := slices.IndexFunc(b.Unfinished, func(u activity.Unfinished) bool {
		return len(d.Largest) > 0 && u.Topic == d.Largest[0].Topic && u.Records > 0
	})
	if i < 0 {
		d.recommendRetention(c)
		return
	}
	t := d.Largest[0]
	c.Detail = c.Detail.and("The largest topic, {}, takes {}. Its retention waits for group {}, so let that group catch up.",
		Name(t.Topic), bytesize.Text(t.Bytes), Name(b.Unfinished[i].Group))
	c.Command = Command("topic show", t.Topic)
}

// recommendFinishing puts the end of a takeover before a shorter retention, which would delete records and free none of
// Kafka's files. Tools offer the command as the next step, so it is the dry run, which does not give up the way back.
func (d Disk) recommendFinishing(c *Cause) {
	c.Detail = c.Detail.and("Records that Kafka has written keep their space, even when they are deleted or moved. "+
		"So before you shorten a retention, run {} on that node, with its settings.", Name("gregor takeover finish"))
	d.recommendRetention(c)
	c.Alternative, c.Action = c.Command, nil
	c.Command = Command("takeover finish --dry-run")
}

// recommendRetention proposes to halve the retention of the largest topic, if that makes a difference.
func (d Disk) recommendRetention(c *Cause) {
	if len(d.Largest) == 0 {
		return
	}
	t := d.Largest[0]
	c.Detail = c.Detail.and("The largest topic, {}, takes {}.", Name(t.Topic), bytesize.Text(t.Bytes))
	if t.Retention < (4*time.Minute).Milliseconds() || t.Bytes < d.Total/100 {
		return
	}
	shorter := time.Duration(min(t.Retention/2, (365*day).Milliseconds())) * time.Millisecond
	for _, unit := range []time.Duration{day, time.Hour, time.Minute} {
		if shorter >= 2*unit {
			shorter = shorter.Truncate(unit)
		}
	}
	value := fmt.Sprint(shorter.Milliseconds())
	c.Command = Command("config set {} retention.ms={}", t.Topic, value)
	c.Action = &Action{
		Title:  "Keep it for " + Duration(shorter) + "…",
		Form:   "setting",
		Values: map[string]any{"kind": "topic", "name": t.Topic, "setting": "retention.ms", "value": value},
	}
}
