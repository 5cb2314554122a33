// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/broker/node/takeover/kafkameta"
	"gregor/internal/broker/storage"
)

var errNoHandover = errors.New("none of the directories was handed over to Kafka: use Gregor's settings, and not Kafka's")

// Undo discards Kafka's directories, and changes nothing if confirm returns an error. An interrupted call can be repeated.
func (n *Node) Undo(confirm func(takeover.Undoing) error) error {
	dirs := n.directories()
	switch {
	case slices.ContainsFunc(dirs, func(d directory) bool { return isFreed(n.FS, d.home) }):
		return errors.New("the handover was finished, so Kafka has the only copy of the data. " + takeoverAdvice)
	case !slices.ContainsFunc(dirs, func(d directory) bool { return hasFolder(n.FS, d.path) }):
		return errNoHandover
	case slices.ContainsFunc(dirs, n.isTakenOver):
		return errors.New("a new takeover keeps its data in Kafka's directories: to free the older files, run gregor handover finish")
	}
	release, err := n.lock(homeOf)
	if err != nil {
		return err
	}
	defer release()

	return n.discard(func(origins map[directory]origin) error {
		if err := n.checkUnchanged(origins); err != nil {
			return err
		}
		u := takeover.Undoing{
			Others: slices.DeleteFunc(origins[dirs[0]].Nodes, func(id int32) bool { return id == n.Settings.Broker().NodeID }),
		}
		if n.wasStarted() {
			u.Discarded = n.writtenByKafka()
		}
		return confirm(u)
	})
}

// checkUnchanged makes sure that Gregor can go on without Kafka's directories.
func (n *Node) checkUnchanged(origins map[directory]origin) error {
	for _, d := range n.directories() {
		if !exists(n.FS, d.home, metaProperties) {
			return fmt.Errorf("%s lacks Gregor's data: mount its disk", d.path)
		}
	}
	for d, o := range origins {
		stop := stopOf(n.FS, d.home)
		if stop != "" && stop != o.Stop && !n.wasStarted() {
			continue // Gregor has run here since the handover, and has the newer data.
		}
		files, err := fingerprint(n.FS, d.home, o.Logs)
		if err != nil {
			return err
		}
		if files != o.Files {
			return fmt.Errorf("the files of Gregor in %s have changed since the handover, for example because Kafka has truncated "+
				"a shared segment. %s", d.home, takeoverAdvice)
		}
	}
	return nil
}

// discard removes all folders of a handover, unless Kafka is running or allow returns an error.
func (n *Node) discard(allow func(map[directory]origin) error) error {
	release, err := n.lock(directory.kafka)
	if err != nil {
		return err
	}
	defer release()

	dirs := slices.DeleteFunc(n.directories(), func(d directory) bool { return !exists(n.FS, d.kafka()) })
	origins := map[directory]origin{}
	for _, d := range dirs {
		if origins[d], err = n.readOrigin(d); err != nil {
			return err
		}
	}
	if err := allow(origins); err != nil {
		return err
	}

	if err := n.removeAll(undoneName); err != nil {
		return err
	}
	for _, d := range dirs {
		if err := n.rename(d, folderName, undoneName); err != nil {
			return err
		}
	}
	return n.removeAll(stagedName, undoneName, takeover.GuardName)
}

// writtenByKafka has a line for each kind of change. What cannot be read is called unknown.
func (n *Node) writtenByKafka() []string {
	records, err := n.addedRecords()
	if err != nil {
		records = []string{fmt.Sprintf("an unknown number of new records (%v)", err)}
	}
	changes, err := n.changedMetadata()
	if err != nil {
		changes = []string{fmt.Sprintf("unknown changes of topics, settings, ACLs and passwords (%v)", err)}
	}
	return slices.Concat(records, changes)
}

func (n *Node) addedRecords() ([]string, error) {
	var before, now []storage.KafkaLog
	for _, d := range n.directories() {
		ofGregor, err := storage.StoredEnds(n.FS, d.home)
		if err != nil {
			return nil, err
		}
		ofKafka, err := storage.StoredEnds(n.FS, d.kafka())
		if err != nil {
			return nil, err
		}
		before, now = append(before, ofGregor...), append(now, ofKafka...)
	}
	return takeover.AddedRecords(before, now), nil
}

func (n *Node) changedMetadata() ([]string, error) {
	var images []*meta.Image
	folder := n.directories()[0].kafka()
	for _, dir := range []string{folder, filepath.Join(folder, metadataLog)} {
		cluster, err := kafkameta.ReadKRaft(n.FS, dir)
		if err != nil {
			return nil, err
		}
		if cluster.End == 0 {
			return nil, fmt.Errorf("%s has no metadata", dir)
		}
		// The images are only compared, so any id and any key will do.
		t := cluster.Translate(kafkameta.Target{Cluster: "compared", TokenKey: meta.Secret("compared")})
		if t.Image == nil {
			return nil, errors.Join(t.Refusals...)
		}
		images = append(images, t.Image)
	}
	return takeover.ChangedMetadata(images[0], images[1]), nil
}
