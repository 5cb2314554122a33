// SPDX-License-Identifier: Apache-2.0

package metadata

import (
	"encoding/json"
	"strconv"

	"gregor/connect/iceberg/internal/schema"
)

// requirement is a TableRequirement of the REST protocol.
type requirement struct {
	Type string `json:"type"`
	UUID string `json:"uuid,omitempty"`
	Ref  string `json:"ref,omitempty"`
	// SnapshotID is the JSON value null for a branch that must not exist.
	SnapshotID   json.RawMessage `json:"snapshot-id,omitempty"`
	SchemaID     *int            `json:"current-schema-id,omitempty"`
	LastColumnID *int            `json:"last-assigned-field-id,omitempty"`
}

// update is a TableUpdate of the REST protocol.
type update struct {
	Action       string            `json:"action"`
	Schema       *schema.Schema    `json:"schema,omitempty"`
	LastColumnID int               `json:"last-column-id,omitempty"`
	SchemaID     int               `json:"schema-id,omitempty"`
	Snapshot     *Snapshot         `json:"snapshot,omitempty"`
	RefName      string            `json:"ref-name,omitempty"`
	Properties   map[string]string `json:"updates,omitempty"`
	SnapshotIDs  []int64           `json:"snapshot-ids,omitempty"`
	*Ref
}

// lastAddedSchema stands for the id that the catalog has given to the schema of the same request.
const lastAddedSchema = -1

// MarshalJSON returns the body of the REST protocol's CommitTableRequest, without the optional identifier.
func (c Change) MarshalJSON() ([]byte, error) {
	requirements := []requirement{
		{Type: "assert-table-uuid", UUID: c.Base.UUID},
		{Type: "assert-current-schema-id", SchemaID: &c.Base.CurrentSchemaID},
		{Type: "assert-last-assigned-field-id", LastColumnID: &c.Base.LastColumnID},
	}
	if c.requiresHead() {
		head := "null"
		if c.Base.CurrentSnapshotID != NoSnapshot {
			head = strconv.FormatInt(c.Base.CurrentSnapshotID, 10)
		}
		requirements = append(requirements, requirement{Type: "assert-ref-snapshot-id", Ref: MainBranch, SnapshotID: json.RawMessage(head)})
	}

	updates := []update{}
	if c.Schema != nil {
		updates = append(updates,
			update{Action: "add-schema", Schema: c.Schema, LastColumnID: c.lastColumnID()},
			update{Action: "set-current-schema", SchemaID: lastAddedSchema})
	}
	if c.Snapshot != nil {
		head := c.head(c.Base)
		updates = append(updates,
			update{Action: "add-snapshot", Snapshot: c.Snapshot},
			update{Action: "set-snapshot-ref", RefName: MainBranch, Ref: &head})
	}
	if len(c.Properties) > 0 {
		updates = append(updates, update{Action: "set-properties", Properties: c.Properties})
	}
	for _, id := range c.Expire {
		// Servers with an older version of Java's library read only one id in each update.
		updates = append(updates, update{Action: "remove-snapshots", SnapshotIDs: []int64{id}})
	}

	return json.Marshal(struct {
		Requirements []requirement `json:"requirements"`
		Updates      []update      `json:"updates"`
	}{requirements, updates})
}
