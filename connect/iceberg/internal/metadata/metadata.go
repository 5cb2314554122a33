// SPDX-License-Identifier: Apache-2.0

// Package metadata reads, changes and writes the JSON file that describes an Iceberg table of format version 2.
package metadata

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/connect/iceberg/internal/schema"
)

// MainBranch is the branch that readers see.
const MainBranch = "main"

// NoSnapshot stands for the snapshot of a table that has none.
const NoSnapshot int64 = -1

// ErrUnsupported marks a table of a kind that cannot be written. Trying again does not help.
var ErrUnsupported = errors.New("the table is not supported")

// Metadata is one version of a table. It is not changed once it is built. Members of the file that it has no field for
// are written back as they were read.
type Metadata struct {
	FormatVersion      int               `json:"format-version"`
	UUID               string            `json:"table-uuid"`
	Location           string            `json:"location"`
	LastSequenceNumber int64             `json:"last-sequence-number"`
	LastUpdatedMillis  int64             `json:"last-updated-ms"`
	LastColumnID       int               `json:"last-column-id"`
	Schemas            []schema.Schema   `json:"schemas"`
	CurrentSchemaID    int               `json:"current-schema-id"`
	Specs              []Spec            `json:"partition-specs"`
	DefaultSpecID      int               `json:"default-spec-id"`
	LastPartitionID    int               `json:"last-partition-id"`
	Properties         map[string]string `json:"properties"`
	CurrentSnapshotID  int64             `json:"current-snapshot-id"`
	Refs               map[string]Ref    `json:"refs"`
	Snapshots          []Snapshot        `json:"snapshots"`
	SnapshotLog        []SnapshotEntry   `json:"snapshot-log"`
	MetadataLog        []FileEntry       `json:"metadata-log"`

	others map[string]json.RawMessage
}

// knownMembers are the names of the exported fields of Metadata.
var knownMembers = []string{
	"format-version", "table-uuid", "location", "last-sequence-number", "last-updated-ms", "last-column-id", "schemas",
	"current-schema-id", "partition-specs", "default-spec-id", "last-partition-id", "properties", "current-snapshot-id", "refs",
	"snapshots", "snapshot-log", "metadata-log",
}

// Spec is a way to partition the table. Without fields there is one partition.
type Spec struct {
	ID     int              `json:"spec-id"`
	Fields []PartitionField `json:"fields"`
}

// PartitionField derives a partition value from a column.
type PartitionField struct {
	SourceID  int    `json:"source-id"`
	ID        int    `json:"field-id"`
	Name      string `json:"name"`
	Transform string `json:"transform"`
}

// Ref is a branch or a tag.
type Ref struct {
	SnapshotID           int64  `json:"snapshot-id"`
	Type                 string `json:"type"`
	MinSnapshotsToKeep   *int   `json:"min-snapshots-to-keep,omitempty"`
	MaxSnapshotAgeMillis *int64 `json:"max-snapshot-age-ms,omitempty"`
	MaxRefAgeMillis      *int64 `json:"max-ref-age-ms,omitempty"`
}

// SnapshotEntry says since when a snapshot was the current one.
type SnapshotEntry struct {
	SnapshotID      int64 `json:"snapshot-id"`
	TimestampMillis int64 `json:"timestamp-ms"`
}

// FileEntry names an earlier metadata file.
type FileEntry struct {
	File            string `json:"metadata-file"`
	TimestampMillis int64  `json:"timestamp-ms"`
}

// Snapshot is the content of the table after one commit.
type Snapshot struct {
	ID              int64             `json:"snapshot-id"`
	ParentID        *int64            `json:"parent-snapshot-id,omitempty"`
	SequenceNumber  int64             `json:"sequence-number"`
	TimestampMillis int64             `json:"timestamp-ms"`
	ManifestList    string            `json:"manifest-list"`
	Summary         map[string]string `json:"summary"`
	SchemaID        *int              `json:"schema-id,omitempty"`

	// text is the snapshot as it was read or first written. It keeps unknown members, and saves encoding it with each commit.
	text json.RawMessage
}

type plainSnapshot Snapshot

// MarshalJSON writes the snapshot as table metadata has it.
func (s Snapshot) MarshalJSON() ([]byte, error) {
	if s.text != nil {
		return s.text, nil
	}
	return json.Marshal(plainSnapshot(s))
}

// UnmarshalJSON reads what MarshalJSON writes.
func (s *Snapshot) UnmarshalJSON(b []byte) error {
	s.text = slices.Clone(b)
	return json.Unmarshal(b, (*plainSnapshot)(s))
}

// Parse reads a metadata file, or the member "metadata" of a REST catalog's answer. Its errors wrap ErrUnsupported.
func Parse(b []byte) (*Metadata, error) {
	m := &Metadata{CurrentSnapshotID: NoSnapshot}
	if err := json.Unmarshal(b, &m.others); err != nil {
		return nil, fmt.Errorf("%w: its metadata is not a JSON object: %w", ErrUnsupported, err)
	}
	if version := string(m.others["format-version"]); version != "2" {
		return nil, fmt.Errorf("%w: it has format version %.10q, and only version 2 is written; use a new table", ErrUnsupported, version)
	}
	if err := json.Unmarshal(b, m); err != nil {
		return nil, fmt.Errorf("%w: its metadata cannot be read: %w", ErrUnsupported, err)
	}

	maps.DeleteFunc(m.others, func(name string, _ json.RawMessage) bool { return slices.Contains(knownMembers, name) })
	if main, ok := m.Refs[MainBranch]; ok {
		m.CurrentSnapshotID = main.SnapshotID
	}
	if m.UUID == "" || m.Location == "" || m.Schema() == nil || m.Spec(m.DefaultSpecID) == nil {
		return nil, fmt.Errorf("%w: its metadata lacks the id, the location, the schema or the partition spec", ErrUnsupported)
	}
	if m.CurrentSnapshotID != NoSnapshot && m.Current() == nil {
		return nil, fmt.Errorf("%w: its metadata lacks the current snapshot %d", ErrUnsupported, m.CurrentSnapshotID)
	}
	return m, nil
}

// Encode returns the content of a metadata file.
func (m *Metadata) Encode() ([]byte, error) {
	// Readers refuse null in place of a list or a map.
	c := *m
	c.Snapshots = append([]Snapshot{}, m.Snapshots...)
	c.SnapshotLog = append([]SnapshotEntry{}, m.SnapshotLog...)
	c.MetadataLog = append([]FileEntry{}, m.MetadataLog...)
	if c.Refs == nil {
		c.Refs = map[string]Ref{}
	}
	if c.Properties == nil {
		c.Properties = map[string]string{}
	}

	known, err := json.Marshal(&c)
	if err != nil || len(m.others) == 0 {
		return known, err
	}
	others, err := json.Marshal(m.others)
	if err != nil {
		return nil, err
	}
	known[len(known)-1] = ','
	return append(known, others[1:]...), nil
}

// Schema returns the current schema.
func (m *Metadata) Schema() *schema.Schema {
	for i := range m.Schemas {
		if m.Schemas[i].ID == m.CurrentSchemaID {
			return &m.Schemas[i]
		}
	}
	return nil
}

// Spec returns the partition spec with an id, or nil.
func (m *Metadata) Spec(id int) *Spec {
	for i := range m.Specs {
		if m.Specs[i].ID == id {
			return &m.Specs[i]
		}
	}
	return nil
}

// Snapshot returns the snapshot with an id, or nil.
func (m *Metadata) Snapshot(id int64) *Snapshot {
	for i := len(m.Snapshots) - 1; i >= 0; i-- {
		if m.Snapshots[i].ID == id {
			return &m.Snapshots[i]
		}
	}
	return nil
}

// Current returns the head of the main branch, or nil.
func (m *Metadata) Current() *Snapshot { return m.Snapshot(m.CurrentSnapshotID) }

// Ancestry returns a snapshot and those of its ancestors that have not expired, the newest first.
func (m *Metadata) Ancestry(id int64) (line []*Snapshot) {
	byID := make(map[int64]*Snapshot, len(m.Snapshots))
	for i := range m.Snapshots {
		byID[m.Snapshots[i].ID] = &m.Snapshots[i]
	}

	for s := byID[id]; s != nil; s = byID[*s.ParentID] {
		line = append(line, s)
		delete(byID, s.ID) // Damaged metadata may have a cycle.
		if s.ParentID == nil {
			break
		}
	}
	return line
}
