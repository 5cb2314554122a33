// SPDX-License-Identifier: Apache-2.0

// A record can name its schema by a GUID instead of an id. A version has two GUIDs. The first is the one
// that this registry reports: the GUID in the version's record, or else a digest that ignores notation. The second is
// the one that Confluent's registry gives the same content. Confluent's registry need not store it, because it is an
// MD5 sum of the content, so it is derived here in the same way. It is thus known for every version, whether that
// came with the topic or through an import, as long as the text is kept to the byte.
//
// The derived GUID is a second index over the stored content, so it needs no migration of the topic.

package subjects

import (
	"cmp"
	"crypto/md5"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"unicode/utf16"
	"uuid"
)

// withGUID returns the versions that have a GUID, by name and number.
func (s *State) withGUID(guid uuid.UUID) []*Version {
	found := slices.Concat(s.byGUID.matching(&Version{GUID: guid}), s.byConfluentGUID.matching(&Version{confluentGUID: guid}))
	slices.SortFunc(found, byNameAndNumber)
	return slices.Compact(found)
}

// CheckSameMeaning fails if the versions that share a GUID do not describe the same data. Confluent's GUID covers
// neither the format nor the context, and the same references can lead to other types in another context.
func (s *State) CheckSameMeaning(versions []*Version) error {
	first := versions[0]
	for _, v := range versions[1:] {
		if v.Format != first.Format || (v.Name.Context != first.Name.Context && !maps.Equal(s.referenced(v), s.referenced(first))) {
			return SchemaNotFound.Errorf("The GUID stands for different schemas in the subjects '%s' and '%s'", first.Name, v.Name)
		}
	}
	return nil
}

// referenced returns the texts of all that a version references, by name.
func (s *State) referenced(v *Version) map[string]string {
	if len(v.References) == 0 {
		return nil
	}
	parsed, err := s.Parse(v)
	if err != nil {
		return nil
	}
	return parsed.Imports()
}

// digestOf returns a name-based UUID of version 8 with SHA-256, in the nil namespace (RFC 9562, appendix B.2). Records carry it as
// the GUID of their schema, so it must never change.
func digestOf(identity []byte) uuid.UUID {
	var namespace uuid.UUID
	sum := sha256.Sum256(append(namespace[:], identity...))

	id := uuid.UUID(sum[:len(namespace)])
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	return id
}

// confluentGUID returns the MD5 sum of the text, the references, the metadata and the rules, with nothing between them.
// The order is that of the method Schema.getGuid in Confluent's Java client.
func (c *Content) confluentGUID() uuid.UUID {
	input := []byte(c.Text)
	for _, ref := range c.References {
		input = binary.BigEndian.AppendUint32(append(input, ref.Name+ref.Subject...), uint32(ref.Version))
	}

	// The byte 1 tells an empty object from none.
	if c.Metadata != nil {
		input = appendFields(append(input, 1), c.Metadata, "tags", "properties", "sensitive")
	}
	if c.RuleSet != nil {
		input = appendRuleSet(append(input, 1), c.RuleSet)
	}
	return md5.Sum(input)
}

func appendRuleSet(input []byte, ruleSet Object) []byte {
	for _, phase := range []string{"migrationRules", "domainRules", "encodingRules"} {
		rules, _ := ruleSet[phase].([]any)
		for _, element := range rules {
			var rule Object
			rule, _ = element.(map[string]any)
			input = appendFields(input, rule, "name", "doc")
			input = append(input, cmp.Or(rule.Text("kind"), "TRANSFORM")+cmp.Or(rule.Text("mode"), "WRITEREAD")...)
			input = appendFields(input, rule, "type", "tags", "params", "expr", "onSuccess", "onFailure")
			if rule["disabled"] == true {
				input = append(input, 1)
			}
		}
	}
	return appendFields(input, ruleSet, "enableAt")
}

// appendFields appends the strings in some fields of an object. Each list is a sorted set, and each object a sorted map.
func appendFields(input []byte, object Object, names ...string) []byte {
	for _, name := range names {
		switch value := object[name].(type) {
		case nil:
		case map[string]any:
			for _, key := range slices.SortedFunc(maps.Keys(value), inJavasOrder) {
				input = appendFields(append(input, key...), value, key)
			}
		case []any:
			set := map[string]bool{}
			for _, element := range value {
				set[fmt.Sprint(element)] = true
			}
			for _, element := range slices.SortedFunc(maps.Keys(set), inJavasOrder) {
				input = append(input, element...)
			}
		default:
			input = fmt.Append(input, value)
		}
	}
	return input
}

// inJavasOrder compares strings by their units of UTF-16.
func inJavasOrder(a, b string) int {
	return slices.Compare(utf16.Encode([]rune(a)), utf16.Encode([]rune(b)))
}
