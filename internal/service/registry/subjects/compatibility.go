// SPDX-License-Identifier: Apache-2.0

package subjects

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/schema"
)

// Test returns why a schema is incompatible with a version of a subject or, if
// number is 0, why it could not be registered.
func (s *State) Test(name Name, r Request, number int) ([]string, error) {
	var versions []*Version
	if number == 0 {
		versions = s.versions(name, false)
	} else if number > 0 || s.Exists(name) {
		v, err := s.Version(name, number, false)
		// An unknown subject has this error too, as in Karapace.
		if err != nil {
			return nil, VersionNotFound.Errorf("Version %d not found.", number)
		}
		versions = []*Version{v}
	}
	c, err := s.prepare(name, r)
	switch {
	case err != nil:
		return nil, err
	case s.find(c, versions) != nil:
		return nil, nil
	}
	if err := s.checkDefects(c); err != nil {
		return nil, err
	}
	c.inherit(versions)
	return s.incompatibilities(c, versions), nil
}

// incompatibilities returns the problems with the newest version that has any.
func (s *State) incompatibilities(c *candidate, versions []*Version) (messages []string) {
	config := s.Config(c.Name)
	direction, transitive := strings.CutSuffix(config.Text(levelField), "_TRANSITIVE")
	group, lenient := config.Text("compatibilityGroup"), config.Text(policyField) == "LENIENT"
	for _, v := range slices.Backward(versions) {
		if direction == "NONE" || (group != "" && v.Property(group) != c.Property(group)) {
			continue
		}
		old, err := s.Parse(v)
		if err != nil {
			return []string{err.Error()}
		}
		if direction != "FORWARD" {
			for _, problem := range schema.Compare(c.schema, old, lenient) {
				messages = append(messages, fmt.Sprintf("the new schema cannot read data of version %d: %v", v.Number, problem))
			}
		}
		if direction != "BACKWARD" {
			for _, problem := range schema.Compare(old, c.schema, lenient) {
				messages = append(messages, fmt.Sprintf("version %d cannot read data of the new schema: %v", v.Number, problem))
			}
		}
		if len(messages) > 0 || !transitive {
			break
		}
	}
	return messages
}
