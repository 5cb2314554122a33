// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
)

// overdueAfter is far longer than a running node takes to delete an expired segment.
const overdueAfter = 24 * time.Hour

// checkRetention refuses a log of which Kafka would delete records that Gregor has kept.
func (e *examination) checkRetention(d *storage.StoredDir, l *storage.StoredLog) error {
	topic := l.Name.Topic
	own := e.plan.image.Settings(meta.TopicResource, topic).Map()
	settings := e.effective.Topic(topic, own)
	deletesByAge := settings.Delete && settings.RetentionMs >= 0 && !settings.GroupRetention.Waits() // see pinnedSettings

	switch times, err := l.Times(e.FS); {
	case err != nil:
		return err
	case times.Misstated && deletesByAge:
		e.refusef("the topic %s has batches with a wrong timestamp in their header, which Kafka could delete too early: "+
			"set retention.ms=-1 for the topic, or wait until Gregor has deleted those batches", topic)
	case times.Misstated:
		e.notef("the topic %s has batches with a wrong timestamp in their header, which Kafka's searches by time can skip", topic)
	case times.Unknown:
		e.notef("it is unknown whether the batch headers of the topic %s have the right timestamps: if Gregor 0.3 or earlier "+
			"has stored its records, set retention.ms=-1 for the topic, because Kafka could delete them too early", topic)
	}

	// No file records the overrides and the environment of gregor server. Overdue records show that this command lacks one.
	oldest := l.OldestSegmentTime()
	if !deletesByAge || oldest < 0 || (own["retention.ms"] != "" && own["cleanup.policy"] != "") {
		return nil
	}
	stop, err := e.FS.Stat(filepath.Join(d.Path, cleanStopName))
	if err != nil {
		return err
	}
	switch isOverdue := stop.ModTime().Add(-overdueAfter).UnixMilli()-oldest > settings.RetentionMs; {
	case !isOverdue:
	case slices.Contains(e.confirmed.DroppedSettings, "log.retention.ms"):
		e.notef("Kafka will delete the expired records of the topic %s", topic)
	default:
		e.refusef("Kafka would at once delete records of the topic %s that Gregor has kept: pass the retention and the cleanup policy "+
			"with which Gregor has run. If the records have really expired, confirm with --drop-setting log.retention.ms", topic)
	}
	return nil
}
