// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client"
	"gregor/internal/config"
)

// File returns the sorted declarations for which New finds nothing to change.
func (s State) File() manifest.File {
	file := manifest.File{Principals: s.principals(), Quotas: s.sortedQuotas(), Groups: s.groups()}

	for _, name := range slices.Sorted(maps.Keys(s.Topics)) {
		have := s.Topics[name]
		topic := manifest.Topic{Name: name, Partitions: have.Partitions, Replicas: have.Replicas}
		for _, setting := range slices.Sorted(maps.Keys(have.Own)) {
			if !config.DeclaredScopes.Includes(setting) && !have.isOn(setting) {
				continue // In a file, false would lift a protection whenever an operator sets it.
			}
			topic.Config = append(topic.Config, manifest.Setting{Name: setting, Value: have.Own[setting]})
		}
		file.Topics = append(file.Topics, topic)
	}
	return file
}

func (s State) sortedQuotas() []manifest.Quota {
	byEntity := func(a, b manifest.Quota) int { return strings.Compare(a.Entity.String(), b.Entity.String()) }
	return slices.SortedFunc(slices.Values(s.Quotas), byEntity)
}

func (s State) principals() (list []manifest.Principal) {
	names := slices.Collect(maps.Keys(s.Users))
	entries := map[string][]manifest.ACL{}
	for _, a := range slices.SortedFunc(slices.Values(s.ACLs), client.CompareACLs) {
		entries[a.Principal] = append(entries[a.Principal], manifest.ACL{ACL: a})
		names = append(names, a.Principal)
		if isBinding(a) {
			names = append(names, a.Name)
		}
	}

	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		principal := manifest.Principal{Name: name, ACLs: entries[name]}
		for _, c := range s.Users[name].Credentials {
			principal.Mechanisms = append(principal.Mechanisms, c.Mechanism)
		}
		slices.SortFunc(principal.Mechanisms, func(a, b client.Mechanism) int { return strings.Compare(a.Name, b.Name) })
		list = append(list, principal)
	}
	return list
}
