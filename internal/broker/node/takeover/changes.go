// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
)

// changesSince describes, a line each, what this node has that Kafka's files lack. What cannot be read is called unknown.
func changesSince(fsys vfs.FS, dirs []directory) (lines []string) {
	lines, err := newRecords(fsys, dirs)
	if err != nil {
		lines = append(lines, fmt.Sprintf("an unknown number of new records (%v)", err))
	}

	for _, d := range dirs {
		if !exists(fsys, d.home(), baselineName) || exists(fsys, d.home(), pendingName) {
			continue
		}
		changes, err := metadataChanges(fsys, d.home())
		if err != nil {
			changes = append(changes, fmt.Sprintf("unknown changes of topics, settings, ACLs and passwords (%v)", err))
		}
		lines = append(lines, changes...)
	}
	return lines
}

func newRecords(fsys vfs.FS, dirs []directory) (lines []string, _ error) {
	var ofKafka, own []storage.KafkaLog
	wasKilled := false
	for _, d := range dirs {
		if !d.hasHome {
			continue
		}
		outer, err := storage.StoredEnds(fsys, d.path)
		if err != nil {
			return nil, err
		}
		ofKafka = append(ofKafka, outer...)

		inner, err := storage.StoredEnds(fsys, d.home())
		if err != nil {
			return nil, err
		}
		own = append(own, inner...)
		wasKilled = wasKilled || exists(fsys, d.home(), storage.JournalName)
	}

	lines = AddedRecords(ofKafka, own)
	if wasKilled {
		lines = append(lines, "possibly further records, which are only in the journal because the node was not stopped cleanly")
	}
	return lines, nil
}

// AddedRecords has a line for each topic whose logs have grown between two results of storage.StoredEnds.
func AddedRecords(before, now []storage.KafkaLog) (lines []string) {
	byName := map[storage.Name]storage.KafkaLog{}
	for _, l := range before {
		byName[l.Name] = l
	}

	added := map[string]int64{}
	for _, l := range now {
		old := byName[l.Name]
		if old.TopicID != l.TopicID && old.TopicID != (meta.UUID{}) {
			old.End = 0
		}
		if l.End > old.End {
			added[l.Name.Topic] += l.End - old.End
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(added)) {
		lines = append(lines, fmt.Sprintf("new records in %s: %d%s", topic, added[topic], internalContent[topic]))
	}
	return lines
}

var internalContent = map[string]string{
	config.OffsetsTopic: " (the offsets and members of groups)", config.TxnTopic: " (the states of transactions)",
}

func metadataChanges(fsys vfs.FS, home string) (lines []string, _ error) {
	before, err := readBaseline(fsys, filepath.Join(home, baselineName))
	if err != nil {
		return nil, err
	}
	now, err := quorum.ReadSalvage(fsys, filepath.Join(home, metadataLog))
	if err != nil {
		return nil, err
	}
	if now.Image.ClusterID() == "" {
		return nil, fmt.Errorf("%s has no metadata", home)
	}
	return ChangedMetadata(before, now.Image), nil
}

// ChangedMetadata has a line for each kind of change that users have made between two images.
func ChangedMetadata(before, now *meta.Image) (lines []string) {
	old, present := factsOf(before), factsOf(now)
	changed := map[string][]string{}
	for f, value := range present {
		if was, existed := old[f]; !existed {
			changed["new "+f.kind] = append(changed["new "+f.kind], f.name)
		} else if was != value {
			changed["changed "+f.kind] = append(changed["changed "+f.kind], f.name)
		}
	}
	for f := range old {
		if _, exists := present[f]; !exists {
			changed["deletion of "+f.kind] = append(changed["deletion of "+f.kind], f.name)
		}
	}

	for _, what := range slices.Sorted(maps.Keys(changed)) {
		lines = append(lines, what+": "+abridged(changed[what]))
	}
	return lines
}

// fact names something in the metadata that users change.
type fact struct{ kind, name string }

// factsOf returns values that are only compared, and never shown.
func factsOf(img *meta.Image) map[fact]string {
	facts := map[fact]string{}
	for t := range img.Topics() {
		var replicas [][]int32
		for _, p := range t.Partitions() {
			replicas = append(replicas, p.Replicas)
		}
		facts[fact{"topics", t.Name}] = fmt.Sprint(t.ID, replicas)
	}

	for record := range img.Records() {
		var f fact
		switch r := record.(type) {
		case meta.ConfigRecord:
			f = fact{"settings", strings.TrimPrefix(r.Name+" "+r.Key, " ")}
		case meta.ACLRecord:
			f = fact{"ACLs", aclText(r.ACL)}
		case meta.ScramRecord:
			f = fact{"passwords", fmt.Sprintf("%s (SCRAM-SHA-%d)", r.Name, 256*int(r.Mechanism))}
		case meta.TokenRecord:
			f = fact{"delegation tokens", r.ID}
		case meta.QuotaRecord:
			f = fact{"quotas", strings.Join(strings.Fields(r.User+" "+r.Client+" "+r.IP+" "+r.Key), " ")}
		default:
			continue
		}
		facts[f] += string(meta.AppendRecord(nil, record))
	}
	return facts
}

func aclText(a meta.ACL) string {
	return fmt.Sprintf("%s %s %s on %s %s", kmsg.ACLPermissionType(a.Permission), a.Principal, kmsg.ACLOperation(a.Operation),
		kmsg.ACLResourceType(a.Resource), a.Name)
}

// abridged lists the first names in order, and counts the others.
func abridged(names []string) string {
	const shown = 10
	slices.Sort(names)
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
