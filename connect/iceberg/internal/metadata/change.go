// SPDX-License-Identifier: Apache-2.0

package metadata

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"gregor/connect/iceberg/internal/schema"
)

// ErrConflict says that a commit was refused because the table has changed. If a request was repeated on the way, the
// change may be that very commit.
var ErrConflict = errors.New("the table has changed meanwhile")

// Definition describes a new table. A catalog may give the fields other ids.
type Definition struct {
	Schema     schema.Schema
	Spec       Spec
	Properties map[string]string
}

// FirstPartitionID is the id of a table's first partition field.
const FirstPartitionID = 1000

// New returns the first version of a table.
func New(d Definition, uuid, location string, now time.Time) *Metadata {
	d.Spec.Fields = append([]PartitionField{}, d.Spec.Fields...)
	return &Metadata{
		FormatVersion: 2, UUID: uuid, Location: location, LastUpdatedMillis: now.UnixMilli(),
		LastColumnID: schema.HighestID(d.Schema.Fields), Schemas: []schema.Schema{d.Schema}, CurrentSchemaID: d.Schema.ID,
		Specs: []Spec{d.Spec}, DefaultSpecID: d.Spec.ID, LastPartitionID: FirstPartitionID - 1 + len(d.Spec.Fields),
		Properties: maps.Clone(d.Properties), CurrentSnapshotID: NoSnapshot,
		others: map[string]json.RawMessage{
			"sort-orders": json.RawMessage(`[{"order-id":0,"fields":[]}]`), "default-sort-order-id": json.RawMessage("0"),
		},
	}
}

// Change is one commit. It requires that the table still has the id, the current schema and the last column id of Base.
// Unless it only adds a schema, it also requires the head of Base's main branch.
type Change struct {
	// Base is the version from which the change was derived.
	Base *Metadata
	// Schema, if set, is added and becomes the current one.
	Schema *schema.Schema
	// Snapshot, if set, is added and becomes the head of the main branch.
	Snapshot *Snapshot
	// Properties are set. Others stay.
	Properties map[string]string
	// Expire has the snapshots to remove.
	Expire []int64
}

func (c Change) requiresHead() bool { return c.Snapshot != nil || c.Schema == nil }

func (c Change) lastColumnID() int {
	return max(c.Base.LastColumnID, schema.HighestID(c.Schema.Fields))
}

// head returns the main branch of m after the change, with the retention that its owner has set.
func (c Change) head(m *Metadata) Ref {
	ref := m.Refs[MainBranch]
	ref.SnapshotID, ref.Type = c.Snapshot.ID, "branch"
	return ref
}

// check is what a REST catalog does with the requirements of MarshalJSON.
func (c Change) check(m *Metadata) error {
	switch {
	case m.UUID != c.Base.UUID:
		return fmt.Errorf("%w: it has another id", ErrConflict)
	case m.CurrentSchemaID != c.Base.CurrentSchemaID || m.LastColumnID != c.Base.LastColumnID:
		return fmt.Errorf("%w: it has another schema", ErrConflict)
	case c.requiresHead() && m.CurrentSnapshotID != c.Base.CurrentSnapshotID:
		return fmt.Errorf("%w: it has another snapshot", ErrConflict)
	case c.Snapshot != nil && c.Snapshot.SequenceNumber <= m.LastSequenceNumber:
		return fmt.Errorf("%w: it has a later sequence number", ErrConflict)
	case c.Schema != nil && slices.ContainsFunc(m.Schemas, func(s schema.Schema) bool { return s.ID == c.Schema.ID }):
		return fmt.Errorf("%w: it has a later schema", ErrConflict)
	}

	for name, ref := range m.Refs {
		if slices.Contains(c.Expire, ref.SnapshotID) {
			return fmt.Errorf("%w: %q names a snapshot that was to expire", ErrConflict, name)
		}
	}
	return nil
}

// Apply returns the version that follows m, which is stored at location, or ErrConflict.
func (c Change) Apply(m *Metadata, location string, now time.Time) (*Metadata, error) {
	if err := c.check(m); err != nil {
		return nil, err
	}

	// Readers refuse logs that run backwards, which the clocks of several writers could cause.
	next := *m
	next.LastUpdatedMillis = max(now.UnixMilli(), m.LastUpdatedMillis)
	log := append(slices.Clone(m.MetadataLog), FileEntry{File: location, TimestampMillis: m.LastUpdatedMillis})
	next.MetadataLog = log[max(0, len(log)-int(max(1, m.Number("write.metadata.previous-versions-max", 100)))):]

	next.Properties = map[string]string{}
	maps.Copy(next.Properties, m.Properties)
	maps.Copy(next.Properties, c.Properties)

	if c.Schema != nil {
		next.Schemas = append(slices.Clone(m.Schemas), *c.Schema)
		next.CurrentSchemaID, next.LastColumnID = c.Schema.ID, c.lastColumnID()
	}
	if c.Snapshot != nil {
		if err := next.addSnapshot(*c.Snapshot, c.head(m)); err != nil {
			return nil, err
		}
	}
	if len(c.Expire) > 0 {
		return &next, next.removeSnapshots(c.Expire)
	}
	return &next, nil
}

func (m *Metadata) addSnapshot(s Snapshot, head Ref) (err error) {
	s.text, err = json.Marshal(plainSnapshot(s))
	m.Snapshots = append(slices.Clone(m.Snapshots), s)
	m.CurrentSnapshotID, m.LastSequenceNumber = s.ID, s.SequenceNumber
	m.LastUpdatedMillis = max(m.LastUpdatedMillis, s.TimestampMillis)
	m.SnapshotLog = append(slices.Clone(m.SnapshotLog), SnapshotEntry{SnapshotID: s.ID, TimestampMillis: m.LastUpdatedMillis})

	refs := map[string]Ref{}
	maps.Copy(refs, m.Refs)
	refs[MainBranch] = head
	m.Refs = refs
	return err
}

func (m *Metadata) removeSnapshots(ids []int64) error {
	m.Snapshots = slices.DeleteFunc(slices.Clone(m.Snapshots), func(s Snapshot) bool { return slices.Contains(ids, s.ID) })

	// A log with a gap would answer a query for a time in the gap with the wrong snapshot.
	for i, entry := range slices.Backward(m.SnapshotLog) {
		if slices.Contains(ids, entry.SnapshotID) {
			m.SnapshotLog = m.SnapshotLog[i+1:]
			break
		}
	}

	m.others = maps.Clone(m.others)
	for _, member := range []string{"statistics", "partition-statistics"} {
		var files []json.RawMessage
		if json.Unmarshal(m.others[member], &files) != nil || len(files) == 0 {
			continue
		}

		kept, err := json.Marshal(slices.DeleteFunc(files, func(file json.RawMessage) bool {
			var of SnapshotEntry
			return json.Unmarshal(file, &of) == nil && slices.Contains(ids, of.SnapshotID)
		}))
		if err != nil {
			return err
		}
		m.others[member] = kept
	}
	return nil
}

// Number returns a property that is a whole number, or else the fallback.
func (m *Metadata) Number(property string, fallback int64) int64 {
	if n, err := strconv.ParseInt(m.Properties[property], 10, 64); err == nil {
		return n
	}
	return fallback
}
