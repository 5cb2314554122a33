// SPDX-License-Identifier: Apache-2.0

package subjects

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"uuid"

	"gregor/internal/base/jsontext"
	"gregor/internal/schema"
)

// Record is a record of the schemas topic (docs/formats/schemas.md). A nil value is a tombstone.
type Record struct{ Key, Value []byte }

// The key types.
const (
	typeSchema        = "SCHEMA"
	typeConfig        = "CONFIG"
	typeMode          = "MODE"
	typeDeleteSubject = "DELETE_SUBJECT"
	typeClearSubject  = "CLEAR_SUBJECT"
	typeContext       = "CONTEXT"
	typeNoop          = "NOOP"
)

// maxIDSubject is in the key of the record that keeps the ids of permanently deleted schemas from being reused.
const maxIDSubject = "__gregor_max_id"

// recordKey has the order of fields that Confluent's registry writes.
type recordKey struct {
	Type    string `json:"keytype"`
	Subject string `json:"subject,omitempty"`
	Version int    `json:"version,omitempty"`
	Tenant  string `json:"tenant,omitempty"`
	Context string `json:"context,omitempty"`
	Magic   int    `json:"magic"`
}

type schemaValue struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
	ID      int    `json:"id"`
	GUID    string `json:"guid,omitempty"`
	MD5     string `json:"md5,omitempty"`
	schema.Source
	// Unlike Content, a record keeps an empty object, because Confluent's GUID depends on it.
	Metadata Object `json:"metadata,omitzero"`
	RuleSet  Object `json:"ruleSet,omitzero"`
	Deleted  bool   `json:"deleted"`
}

// spellings are the keys under which the topic has one entry. Registries differ
// in the order of a key's fields, and compaction compares bytes.
type spellings []string

func (keys spellings) with(key []byte) spellings {
	if slices.Contains(keys, string(key)) {
		return keys
	}
	return append(slices.Clip(keys), string(key))
}

func (keys spellings) records(value []byte) (records []Record) {
	for _, key := range keys {
		records = append(records, Record{[]byte(key), value})
	}
	return records
}

func encode(v any) []byte {
	text, _ := jsontext.Marshal(v) // It cannot fail for this package's types.
	return text
}

func decode(text []byte, v any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(v)
}

// Noop returns a record without effect, by which a new writer finds the end of the topic.
func Noop() Record { return Record{Key: encode(recordKey{Type: typeNoop})} }

func (v *Version) record() Record {
	value := schemaValue{
		Subject: v.Name.String(), Version: v.Number, ID: v.ID, GUID: v.GUID.String(),
		Source: v.Source, Metadata: v.Metadata, RuleSet: v.RuleSet,
	}
	if value.Format == schema.Avro {
		value.Format = ""
	}
	return Record{encode(recordKey{Type: typeSchema, Subject: value.Subject, Version: v.Number, Magic: 1}), encode(value)}
}

// Apply applies a record, and keeps its value. Unknown key types are ignored.
func (s *State) Apply(r Record) error {
	var key recordKey
	if err := decode(r.Key, &key); err != nil {
		return fmt.Errorf("invalid key: %w", err)
	}
	name := ParseName(key.Subject, "")
	switch key.Type {
	case typeSchema:
		return s.applySchema(name, key.Version, r)
	case typeConfig, typeMode:
		return s.applySetting(settingKey{key.Type, name}, r)
	case typeDeleteSubject, typeClearSubject, typeNoop:
		if len(r.Value) > 0 {
			return s.applyMarker(key.Type, name, r.Value)
		}
	}
	return nil
}

func (s *State) applySchema(name Name, number int, r Record) error {
	old, exists := s.byName.tree.Get(&Version{Name: name, Number: number})
	if len(r.Value) == 0 {
		s.replace(old, nil)
		return nil
	}
	var value schemaValue
	err := decode(r.Value, &value)
	// The id is never given out again, even if another field is invalid.
	s.reserveID(name.Context, value.ID)
	if err != nil {
		return err
	}
	if number < 1 || value.Text == "" {
		return errors.New("the version or the schema is missing")
	}
	v := newVersion(name, Content{value.Source, value.Metadata, value.RuleSet})
	v.confluentGUID = v.Content.confluentGUID()
	v.Number, v.ID, v.Deleted, v.value = number, value.ID, value.Deleted, r.Value
	if guid, err := uuid.Parse(value.GUID); err == nil {
		v.GUID = guid
	} else if sum, _ := base64.StdEncoding.DecodeString(value.MD5); len(sum) == len(guid) {
		v.GUID = uuid.UUID(sum)
	}
	if exists {
		v.keys = old.keys
	}
	v.keys = v.keys.with(r.Key)
	s.replace(old, v)
	return nil
}

func (s *State) reserveID(context string, id int) { s.maxID[context] = max(s.maxID[context], id) }

// SkipIDs leaves out the next n ids of every context. It is for a place at which the topic may lack schemas, whose
// ids can still be in records.
func (s *State) SkipIDs(n int) {
	s.skipped += n
	for context := range s.maxID {
		s.maxID[context] += n
	}
}

// WithoutNewIDs returns a view of a snapshot in which a registration that needs a new id fails with the refusal.
func (s *State) WithoutNewIDs(refusal error) *State {
	c := *s
	c.noNewIDs = refusal
	return &c
}

// replace takes nil for either version.
func (s *State) replace(old, v *Version) {
	if old != nil {
		for _, i := range s.indexes() {
			i.tree.Delete(old)
		}
		for _, ref := range old.referenceSet {
			s.links.Delete(link{ref.target, old})
		}
	}

	if v != nil {
		for _, i := range s.indexes() {
			i.tree.ReplaceOrInsert(v)
		}
		for _, ref := range v.referenceSet {
			s.links.ReplaceOrInsert(link{ref.target, v})
		}
	}
}

func (s *State) applySetting(key settingKey, r Record) error {
	if len(r.Value) == 0 {
		delete(s.settings, key)
		return nil
	}
	var value Object
	if err := decode(r.Value, &value); err != nil {
		return err
	}
	maps.DeleteFunc(value, func(name string, v any) bool { return v == nil || name == "subject" })
	s.settings[key] = setting{value, s.settings[key].keys.with(r.Key)}
	return nil
}

func (s *State) applyMarker(keyType string, name Name, text []byte) error {
	var value schemaValue
	if err := decode(text, &value); err != nil {
		return err
	}
	if keyType == typeNoop {
		s.reserveID(name.Context, value.ID)
		return nil
	}
	for _, v := range s.covered(name) {
		if keyType == typeClearSubject && v.Deleted {
			s.replace(v, nil)
		} else if keyType == typeDeleteSubject && v.Name == name && v.Number <= value.Version {
			deleted := *v
			deleted.Deleted = true
			s.replace(v, &deleted)
		}
	}
	return nil
}

// covered returns all versions of a subject or a context.
func (s *State) covered(name Name) []*Version {
	if name.Subject != "" {
		return s.versions(name, true)
	}
	return slices.DeleteFunc(slices.Collect(s.All), func(v *Version) bool { return v.Name.Context != name.Context })
}
