// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"slices"

	"gregor/internal/config/servicetopic"
)

// ServiceTopics returns the sorted topics that have the usual names of those of the services.
func (s State) ServiceTopics() []string {
	exists := func(name string) bool {
		_, found := s.Topics[name]
		return found
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Topics)), func(name string) bool {
		return servicetopic.List{}.Kind(name, exists) == servicetopic.None
	})
}
