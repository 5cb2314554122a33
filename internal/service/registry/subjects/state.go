// SPDX-License-Identifier: Apache-2.0

// Package subjects holds the content of a schema registry and decides on
// changes to it. A change is a list of records for the schemas topic, and takes
// effect when they are applied. The package does no I/O.
package subjects

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"uuid"

	"github.com/google/btree"

	"gregor/internal/schema"
)

// Latest is the number that selects a subject's newest version.
const Latest = -1

// Content is what a schema id stands for.
type Content struct {
	schema.Source
	Metadata Object `json:"metadata,omitempty"`
	RuleSet  Object `json:"ruleSet,omitempty"`
}

// Object is a JSON object, including the fields that this registry does not interpret.
type Object map[string]any

// Text returns a field if it is a string.
func (o Object) Text(name string) string {
	text, _ := o[name].(string)
	return text
}

// comparable returns a text that is the same for equal objects, and "" for an empty one.
func (o Object) comparable() string {
	if len(o) == 0 {
		return ""
	}
	return string(encode(o))
}

// Property returns one of the properties of the metadata.
func (c *Content) Property(name string) string {
	properties, _ := c.Metadata["properties"].(map[string]any)
	return Object(properties).Text(name)
}

// Version is a version of a subject. It is immutable.
type Version struct {
	Name    Name
	Number  int
	ID      int
	GUID    uuid.UUID
	Deleted bool // softly
	Content

	fingerprint   [sha256.Size]byte // of the text
	digest        uuid.UUID         // of the content
	confluentGUID uuid.UUID         // set when the version's record is applied
	referenceSet  []reference       // sorted, without repetitions
	metadataText  string            // as JSON, or "" if there is none
	rulesText     string            // likewise
	keys          spellings
	value         []byte
	parsed        *atomic.Pointer[schema.Schema]
}

func newVersion(name Name, content Content) *Version {
	content.Format = cmp.Or(content.Format, schema.Avro)
	v := &Version{Name: name, Content: content, fingerprint: content.Fingerprint(), parsed: new(atomic.Pointer[schema.Schema])}
	v.referenceSet = referenceSet(content.References, name.Context)
	v.metadataText, v.rulesText = content.Metadata.comparable(), content.RuleSet.comparable()

	content.Text = ""
	identity := append(v.fingerprint[:], encode(content)...)
	// The same references mean other schemas in another context.
	if len(content.References) > 0 {
		identity = append(identity, name.Context...)
	}
	v.digest = digestOf(identity)
	v.GUID = v.digest
	return v
}

// index orders versions by a key, and those with equal keys by name and number.
type index struct {
	tree *btree.BTreeG[*Version]
	key  func(a, b *Version) int
}

func newIndex(key func(a, b *Version) int) index {
	return index{btree.NewG(16, func(a, b *Version) bool {
		if order := key(a, b); order != 0 {
			return order < 0
		}
		return byNameAndNumber(a, b) < 0
	}), key}
}

func byNameAndNumber(a, b *Version) int {
	return cmp.Or(a.Name.compare(b.Name), cmp.Compare(a.Number, b.Number))
}

func (i index) matching(pivot *Version) (list []*Version) {
	i.tree.AscendGreaterOrEqual(pivot, func(v *Version) bool {
		if i.key(v, pivot) != 0 {
			return false
		}
		list = append(list, v)
		return true
	})
	return list
}

// State is the result of a sequence of records. One goroutine applies records;
// others read its snapshots.
type State struct {
	byName, byID, byDigest  index
	byGUID, byConfluentGUID index
	links                   *btree.BTreeG[link]
	settings                map[settingKey]setting
	maxID                   map[string]int // by context, including deleted schemas
	skipped                 int            // no context gives out an id up to this one
	noNewIDs                error          // see WithoutNewIDs
	defaultLevel            string
}

// NewState returns an empty registry with a default compatibility level; "" is BACKWARD.
func NewState(level string) *State {
	return &State{
		byName:   newIndex(func(a, b *Version) int { return a.Name.compare(b.Name) }),
		byID:     newIndex(func(a, b *Version) int { return cmp.Compare(a.ID, b.ID) }),
		byGUID:   newIndex(func(a, b *Version) int { return bytes.Compare(a.GUID[:], b.GUID[:]) }),
		byDigest: newIndex(func(a, b *Version) int { return bytes.Compare(a.digest[:], b.digest[:]) }),

		byConfluentGUID: newIndex(func(a, b *Version) int { return bytes.Compare(a.confluentGUID[:], b.confluentGUID[:]) }),
		links:           btree.NewG(16, link.less),

		settings: map[settingKey]setting{}, maxID: map[string]int{"": 0}, defaultLevel: cmp.Or(level, "BACKWARD"),
	}
}

func (s *State) indexes() []*index {
	return []*index{&s.byName, &s.byID, &s.byGUID, &s.byConfluentGUID, &s.byDigest}
}

// Snapshot returns a copy that later records do not change. It shares the versions with s.
func (s *State) Snapshot() *State {
	c := *s
	for _, i := range c.indexes() {
		i.tree = i.tree.Clone()
	}
	c.links = s.links.Clone()
	c.settings, c.maxID = maps.Clone(s.settings), maps.Clone(s.maxID)
	return &c
}

// All iterates over all versions by context, subject and number.
func (s *State) All(yield func(*Version) bool) { s.byName.tree.Ascend(yield) }

// Contexts returns the names of the contexts as the REST API has them.
func (s *State) Contexts() []string {
	names := slices.Sorted(maps.Keys(s.maxID))
	names[0] = "."
	return names
}

// MaxID returns the highest id that a context ever had.
func (s *State) MaxID(context string) int { return s.maxID[context] }

// Identified returns the versions that have a GUID or an id, in all contexts, including softly deleted ones.
func (s *State) Identified(id schema.Identifier) []*Version {
	if id.GUID != uuid.Nil() {
		return s.withGUID(id.GUID)
	}
	return s.byID.matching(&Version{ID: id.ID})
}

func (s *State) versions(name Name, deleted bool) []*Version {
	return slices.DeleteFunc(s.byName.matching(&Version{Name: name}), func(v *Version) bool { return v.Deleted && !deleted })
}

// newest returns the last version of a subject, or nil. deleted includes the softly deleted ones.
func (s *State) newest(name Name, deleted bool) (found *Version) {
	s.byName.tree.DescendLessOrEqual(&Version{Name: name, Number: math.MaxInt}, func(v *Version) bool {
		if v.Name == name && (deleted || !v.Deleted) {
			found = v
		}
		return v.Name == name && found == nil
	})
	return found
}

// Newest returns the last version of each subject, in the order of All. deleted includes the softly deleted ones.
func (s *State) Newest(deleted bool) (list []*Version) {
	for from, _ := s.byName.tree.Max(); from != nil; {
		pivot := from
		from = nil
		s.byName.tree.DescendLessOrEqual(pivot, func(v *Version) bool {
			switch {
			case len(list) > 0 && list[len(list)-1].Name == v.Name:
				from = &Version{Name: v.Name} // A new search skips the older versions.
			case deleted || !v.Deleted:
				list = append(list, v)
			}
			return from == nil
		})
	}
	slices.Reverse(list)
	return list
}

// Exists reports whether a subject has a version that is not deleted.
func (s *State) Exists(name Name) bool { return s.newest(name, false) != nil }

// Versions returns at least one version of a subject, oldest first. deleted includes the softly deleted ones.
func (s *State) Versions(name Name, deleted bool) ([]*Version, error) {
	list := s.versions(name, deleted)
	if len(list) == 0 {
		return nil, subjectNotFound(name)
	}
	return list, nil
}

func subjectNotFound(name Name) error { return SubjectNotFound.Errorf("Subject '%s' not found.", name) }

// Version returns one version of a subject.
func (s *State) Version(name Name, number int, deleted bool) (*Version, error) {
	if v, ok := s.byName.tree.Get(&Version{Name: name, Number: number}); ok && (deleted || !v.Deleted) {
		return v, nil
	}

	switch v := s.newest(name, deleted); {
	case v == nil:
		return nil, subjectNotFound(name)
	case number == Latest:
		return v, nil
	}
	return nil, VersionNotFound.Errorf("Version %d not found.", number)
}

// Parse returns the parsed schema of a version, and keeps it.
func (s *State) Parse(v *Version) (*schema.Schema, error) {
	if parsed := v.parsed.Load(); parsed != nil {
		return parsed, nil
	}
	parsed, err := s.parse(v.Source, v.Name.Context)
	if err != nil {
		return nil, InvalidSchema.Errorf("Version %d of subject '%s' cannot be parsed: %v", v.Number, v.Name, err)
	}
	v.parsed.Store(parsed)
	return parsed, nil
}

func (s *State) parse(src schema.Source, context string) (*schema.Schema, error) {
	return schema.Parse(qualified(src, context), func(ref schema.Reference) (schema.Source, error) {
		target, err := s.Version(ParseName(ref.Subject, ""), ref.Version, true)
		if err != nil {
			return schema.Source{}, err
		}
		return qualified(target.Source, target.Name.Context), nil
	})
}

// qualified adds the context to the subjects of the references.
func qualified(src schema.Source, context string) schema.Source {
	src.References = slices.Clone(src.References)
	for i, ref := range src.References {
		src.References[i].Subject = ParseName(ref.Subject, context).String()
	}
	return src
}
