// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"uuid"

	"gregor/internal/schema"
	"gregor/internal/service/registry/subjects"
)

// entry is a schema in a response.
type entry struct {
	Subject string    `json:"subject,omitempty"`
	Version int       `json:"version,omitempty"`
	ID      int       `json:"id,omitempty"`
	GUID    uuid.UUID `json:"guid"`
	subjects.Content
	Deleted bool `json:"deleted,omitempty"`
	MaxID   int  `json:"maxId,omitempty"`
}

func (c *call) entryOf(v *subjects.Version) (entry, error) {
	e := entry{Subject: v.Name.String(), Version: v.Number, ID: v.ID, GUID: v.GUID, Content: v.Content, Deleted: v.Deleted}
	serialized := v.Format == schema.Protobuf && c.query.Get("format") == "serialized"
	resolved := v.Format == schema.Avro && c.query.Get("format") == "resolved"
	if v.Format == schema.Avro {
		e.Format = ""
	}
	if !serialized && !resolved {
		return e, nil
	}
	parsed, err := c.state.Parse(v)
	switch {
	case err != nil:
	case serialized:
		e.Text, err = parsed.Serialized()
	default:
		e.Text = parsed.ResolvedAvro()
	}
	return e, err
}

func (c *call) textOf(v *subjects.Version) (any, error) {
	e, err := c.entryOf(v)
	return verbatim{http.StatusOK, []byte(e.Text)}, err
}

// identified returns at least one visible version that has the id or GUID of the path.
func (c *call) identified() ([]*subjects.Version, error) {
	var found []*subjects.Version
	if guid, err := uuid.Parse(c.params["guid"]); err == nil {
		found = c.state.Identified(schema.Identifier{GUID: guid})
		// A GUID is valid in all contexts, but the context of the path goes first.
		elsewhere := func(v *subjects.Version) bool { return v.Name.Context != c.context }
		if here := slices.DeleteFunc(slices.Clone(found), elsewhere); c.context != "" && len(here) > 0 {
			found = here
		}
	} else if id, err := strconv.Atoi(c.params["id"]); err == nil {
		found = c.inContext(c.state.Identified(schema.Identifier{ID: id}))
	}
	if len(found) == 0 {
		return nil, subjects.SchemaNotFound.Errorf("Schema %.100s not found", c.params["id"]+c.params["guid"])
	}
	found, err := c.visible(found)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, subjects.Forbidden.Errorf("The request needs DESCRIBE on the topic of a subject that has the schema")
	}
	return found, nil
}

// inContext keeps the versions of one context. A subject parameter that names
// no context selects the first one in which that subject has the id.
func (c *call) inContext(versions []*subjects.Version) []*subjects.Version {
	hint := c.query.Get("subject")
	name := c.state.Resolve(subjects.ParseName(hint, c.context))
	i := slices.IndexFunc(versions, func(v *subjects.Version) bool { return v.Name.Subject == hint })
	if i >= 0 && c.context == "" && name.String() == hint && !c.state.Exists(name) {
		name = versions[i].Name
	}
	return slices.DeleteFunc(versions, func(v *subjects.Version) bool { return v.Name.Context != name.Context })
}

func (c *call) getSchema() (any, error) {
	versions, err := c.identified()
	if err != nil {
		return nil, err
	}
	full, err := c.entryOf(versions[0])
	if err != nil {
		return nil, err
	}

	e := entry{GUID: full.GUID, Content: full.Content}
	if guid, err := uuid.Parse(c.params["guid"]); err == nil {
		if err := c.state.CheckSameMeaning(versions); err != nil {
			return nil, err
		}
		// A schema has two GUIDs, and clients cache the response under the GUID that it names.
		e.GUID = guid
	}
	if v := c.versionToName(versions); v != nil {
		e.Subject, e.Version = v.Name.String(), v.Number
	}
	if c.flag("fetchMaxId") {
		e.MaxID = c.state.MaxID(versions[0].Name.Context)
	}
	return e, nil
}

// versionToName returns the newest of the versions that is of the parameter subject. Outside the default
// context it returns one in any case, because clients resolve references in the context of its subject.
func (c *call) versionToName(versions []*subjects.Version) *subjects.Version {
	wanted := c.state.Resolve(subjects.ParseName(c.query.Get("subject"), versions[0].Name.Context))
	for _, v := range slices.Backward(versions) {
		if v.Name == wanted {
			return v
		}
	}
	if versions[0].Name.Context != "" {
		return versions[0]
	}
	return nil
}

func (c *call) getSchemaText() (any, error) {
	versions, err := c.identified()
	if err != nil {
		return nil, err
	}
	return c.textOf(versions[0])
}

// listUses describes the versions that have a schema, without repetitions.
func listUses[T comparable](c *call, describe func(*subjects.Version) T) (any, error) {
	versions, err := c.identified()
	if err != nil {
		return nil, err
	}
	var list []T
	for _, v := range versions {
		if !v.Deleted || c.flag("deleted") {
			list = append(list, describe(v))
		}
	}
	return page(c, slices.Compact(list))
}

func (c *call) subjectsOfSchema() (any, error) {
	return listUses(c, func(v *subjects.Version) string { return v.Name.String() })
}

func (c *call) versionsOfSchema() (any, error) {
	type use struct {
		Subject string `json:"subject"`
		Version int    `json:"version"`
	}
	return listUses(c, func(v *subjects.Version) use { return use{v.Name.String(), v.Number} })
}

func (c *call) idsOfSchema() (any, error) {
	type use struct {
		Context string `json:"context"`
		ID      int    `json:"id"`
	}
	return listUses(c, func(v *subjects.Version) use { return use{cmp.Or(v.Name.Context, "."), v.ID} })
}

const anyContext = ":*:"

// withPrefix returns the visible versions whose subjects start with a prefix.
func (c *call) withPrefix(text string, deleted, latestOnly bool) ([]*subjects.Version, error) {
	text, everywhere := strings.CutPrefix(text, anyContext)
	prefix := subjects.ParseName(text, c.context)
	candidates := c.state.All
	if latestOnly {
		candidates = slices.Values(c.state.Newest(deleted))
	}

	var found []*subjects.Version
	for v := range candidates {
		inContext := v.Name.Context == prefix.Context || (everywhere && c.context == "")
		if inContext && strings.HasPrefix(v.Name.Subject, prefix.Subject) && (deleted || !v.Deleted) {
			found = append(found, v)
		}
	}
	return c.visible(found)
}

func (c *call) listSchemas() (any, error) {
	versions, err := c.withPrefix(c.query.Get("subjectPrefix"), c.flag("deleted"), c.flag("latestOnly"))
	if err != nil {
		return nil, err
	}
	if versions, err = page(c, versions); err != nil {
		return nil, err
	}

	entries := make([]entry, len(versions))
	for i, v := range versions {
		if entries[i], err = c.entryOf(v); err != nil {
			return nil, err
		}
	}
	return entries, nil
}
