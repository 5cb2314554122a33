// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"

	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
)

// noteMembers names the groups with a member that Kafka would take for a classic one (record.Member.OmitsProtocol).
// A coordinator replaces such records, so they remain only if none of this release has run at a sufficient level.
//
// The whole log is read, as Kafka's coordinator will read it. Nothing is refused, because the next heartbeat of each
// member corrects Kafka's record.
func (e *examination) noteMembers(d *storage.StoredDir, l *storage.StoredLog) {
	groups := map[string]string{} // by the key of a member's record
	err := e.readRecords(filepath.Join(d.Path, l.Name.String()), func(r batch.Record) error {
		if !record.TypeMember.IsTypeOf(r.Key) {
			return nil
		}
		delete(groups, string(r.Key))
		c, _ := record.Decode(r.Key, r.Value) // Coordinators pass over an invalid record too.
		if m, isMember := c.Value.(*record.Member); isMember && m.OmitsProtocol {
			groups[string(r.Key)] = c.Group
		}
		return nil
	})

	switch {
	case errors.Is(err, fs.ErrNotExist) && e.IsRunning: // Compaction has replaced a segment, and the stopped node is checked again.
	case err != nil:
		e.notef("it is unknown whether Kafka can read the members of the groups in %s: %v", l.Name, err)
	case len(groups) > 0:
		e.notef("Kafka takes the members of these groups for classic ones until their next heartbeats, and can refuse to let one leave; "+
			"stop their consumers before Gregor, or first run this release once: %s", listed(maps.Values(groups)))
	}
}

// readRecords visits the records of a log, up to the first invalid batch of each segment.
func (e *examination) readRecords(folder string, visit func(batch.Record) error) error {
	entries, err := e.FS.List(folder)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != segment.LogSuffix {
			continue
		}
		if err := e.readSegment(filepath.Join(folder, entry.Name()), visit); err != nil {
			return err
		}
	}
	return nil
}

func (e *examination) readSegment(path string, visit func(batch.Record) error) error {
	file, err := e.FS.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	size, err := file.Size()
	if err != nil {
		return err
	}

	_, _, err = segment.Walk(file, 0, size, 0, true, func(at int64, v batch.View) error {
		if v.Attributes().Transactional() || v.Attributes().Control() {
			return nil // Transactions contain only offsets.
		}
		if len(v) < v.Size() { // Walk passes only the header of a large batch.
			v = make(batch.View, v.Size())
			if _, err := file.ReadAt(v, at); err != nil {
				return err
			}
		}
		return v.Each(nil, visit)
	})
	return err
}
