// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/units"
)

// Format writes the declarations of what exists, in their order and without passwords.
func Format(f File) ([]byte, error) {
	sections := map[string][]*yaml.Node{}
	for _, t := range f.Topics {
		sections["topics"] = append(sections["topics"], topicNode(t))
	}
	for _, p := range f.Principals {
		kind, _ := Label(p.Name)
		sections[kind+"s"] = append(sections[kind+"s"], principalNode(p))
	}
	for _, q := range f.Quotas {
		sections["quotas"] = append(sections["quotas"], quotaNode(q))
	}
	for _, g := range f.Groups {
		sections["groups"] = append(sections["groups"], groupNode(g))
	}

	root := mapping()
	for _, name := range Sections {
		put(root, name, &yaml.Node{Kind: yaml.SequenceNode, Content: sections[name]})
	}

	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	if err := encoder.Encode(root); err != nil {
		return nil, err
	}

	err := encoder.Close()
	return text.Bytes(), err
}

func topicNode(t Topic) *yaml.Node {
	n := mapping()
	put(n, "name", textNode(t.Name))
	put(n, "partitions", plainNode(strconv.Itoa(t.Partitions)))
	if t.Replicas > 0 {
		put(n, "replicas", plainNode(strconv.Itoa(t.Replicas)))
	}
	put(n, "config", settingsNode(t.Config))
	return n
}

func groupNode(g Group) *yaml.Node {
	n := mapping()
	put(n, "name", textNode(g.Name))
	put(n, "config", settingsNode(g.Config))
	return n
}

func settingsNode(list []Setting) *yaml.Node {
	settings := mapping()
	for _, s := range list {
		value := textNode(units.Format(s.Name, s.Value))
		// Larger numbers keep their quotes, because Helm would round them.
		if number, err := strconv.ParseInt(value.Value, 10, 53); err == nil && strconv.FormatInt(number, 10) == value.Value {
			value = plainNode(value.Value)
		}
		put(settings, s.Name, value)
	}
	return settings
}

func principalNode(p Principal) *yaml.Node {
	var mechanisms, roles []string
	for _, m := range p.Mechanisms {
		mechanisms = append(mechanisms, m.Name)
	}

	var scopes []scope
	entries := map[scope][]client.ACL{}
	for _, a := range p.ACLs {
		if role, ok := assignedRole(a.ACL); ok {
			roles = append(roles, role)
			continue
		}

		s := scope{a.ACLResource, a.Host}
		if entries[s] == nil {
			scopes = append(scopes, s)
		}
		entries[s] = append(entries[s], a.ACL)
	}

	rules := &yaml.Node{Kind: yaml.SequenceNode}
	for _, s := range scopes {
		rules.Content = append(rules.Content, ruleNode(s, entries[s]))
	}

	_, name := Label(p.Name)
	n := mapping()
	put(n, "name", textNode(name))
	put(n, "mechanisms", listNode(mechanisms...))
	put(n, "roles", listNode(roles...))
	put(n, "acls", rules)
	return n
}

// scope is what the ACLs of one written rule share.
type scope struct {
	resource client.ACLResource
	host     string
}

func ruleNode(s scope, entries []client.ACL) *yaml.Node {
	operations := map[string][]string{}
	for _, a := range entries {
		permission := command.ACLWord(a.Permission.String())
		operations[permission] = append(operations[permission], operationWord(a))
	}

	key, name, pattern := spell(s.resource)
	value := textNode(name)
	if key == "cluster" {
		value = plainNode(name)
	}

	n := mapping()
	put(n, cmp.Or(key, s.resource.Type.String()), value)
	putName(n, "pattern", pattern)
	put(n, "allow", listNode(operations["allow"]...))
	put(n, "deny", listNode(operations["deny"]...))
	if s.host != "*" {
		put(n, "hosts", listNode(s.host))
	}
	return n
}

func quotaNode(q Quota) *yaml.Node {
	limits := mapping()
	for _, name := range slices.Sorted(maps.Keys(q.Limits)) {
		put(limits, name, plainNode(strconv.FormatFloat(q.Limits[name], 'f', -1, 64)))
	}

	n := mapping()
	putName(n, "user", q.Entity.User)
	putName(n, "client", q.Entity.Client)
	putName(n, "ip", q.Entity.IP)
	put(n, "limits", limits)
	return n
}

func mapping() *yaml.Node { return &yaml.Node{Kind: yaml.MappingNode} }

// put adds a key to a mapping, unless its value is an empty list or mapping.
func put(to *yaml.Node, key string, value *yaml.Node) {
	if value.Kind == yaml.ScalarNode || len(value.Content) > 0 {
		to.Content = append(to.Content, textNode(key), value)
	}
}

func putName(to *yaml.Node, key, name string) {
	if name != "" {
		put(to, key, textNode(name))
	}
}

func plainNode(value string) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Value: value} }

// oldBooleans are not text in YAML 1.1, which Helm reads.
var oldBooleans = []string{"y", "Y", "yes", "Yes", "YES", "n", "N", "no", "No", "NO", "on", "On", "ON", "off", "Off", "OFF"}

func textNode(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	if needsQuotes(text) || slices.Contains(oldBooleans, text) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

func listNode(texts ...string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	for _, text := range texts {
		n.Content = append(n.Content, textNode(text))
	}
	return n
}
