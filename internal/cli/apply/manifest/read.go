// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"cmp"
	"errors"
	"io"
	"math"
	"net/netip"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"gregor/internal/client"
	"gregor/internal/client/aclname"
	"gregor/internal/client/units"
	"gregor/internal/config"
	"gregor/internal/security/acl"
)

// Sections are the keys at the top of a file.
var Sections = []string{"topics", "users", "roles", "quotas", "groups"}

// Read reads a file, whose documents count as one. What is wrong with its lines is an error of the type Problems.
func Read(in io.Reader) (File, error) {
	var set Set
	if err := set.Add("", in); err != nil {
		return File{}, err
	}
	return set.File()
}

// Set reads several files as one. Call Add for each, and then File, also after an error: its Sources explain the lines.
type Set struct {
	file   File
	reader reader
	lines  int  // of all files so far
	size   size // of all files so far
}

// Add reads a file. It fails if that is no YAML; what is wrong with the declarations is left to File.
func (s *Set) Add(name string, in io.Reader) error {
	before := s.lines
	s.file.Sources = append(s.file.Sources, source{name, before})
	roots, lines, err := parse(in, &s.size)
	if problems, ok := errors.AsType[Problems](err); ok {
		for i := range problems {
			problems[i].Line += before
		}
	}
	if err != nil {
		return err
	}
	if len(roots) == 0 {
		return errors.New("the file is empty; expected topics, users, roles, quotas or groups, or else {}")
	}

	s.lines += lines
	if s.file.Sections == nil {
		s.file.Sections, s.reader.declared = map[string]bool{}, map[string]int{}
	}
	s.reader.sources = s.file.Sources

	for _, root := range roots {
		shiftLines(root, before)
		s.addDocument(root)
	}
	return nil
}

func (s *Set) addDocument(root *yaml.Node) {
	r, file := &s.reader, &s.file
	sections := r.fields(field{root.Line, "the file", resolve(root)}, Sections...)
	for _, name := range Sections {
		section, given := sections[name]
		if given {
			file.Sections[name] = true
		}
		if given && isNull(section.node) {
			file.Valueless = append(file.Valueless, Section{section.line, name})
		}
	}

	file.Topics = append(file.Topics, readList(r, sections["topics"], r.topic)...)
	file.Principals = append(file.Principals, readList(r, sections["roles"], r.role)...)
	file.Principals = append(file.Principals, readList(r, sections["users"], r.user)...)
	file.Quotas = append(file.Quotas, readList(r, sections["quotas"], r.quota)...)
	file.Groups = append(file.Groups, readList(r, sections["groups"], r.group)...)
}

// File returns the declarations of all files, with their Problems.
func (s *Set) File() (File, error) { return s.file, s.reader.problems.Err() }

func readList[T any](r *reader, f field, read func(field) T) (list []T) {
	if !isNull(f.node) && f.node.Kind != yaml.SequenceNode {
		r.problems.Addf(f.line, `%s: expected a list, whose entries begin with "- "`, f.key)
		return nil
	}

	for _, item := range items(f) {
		if len(r.problems) > shownProblems {
			break
		}
		list = append(list, read(item))
	}
	return list
}

func (r *reader) declare(f field, fields map[string]field, what string) Entry {
	if first, again := r.declared[what]; again {
		r.problems.Addf(f.line, "%s is already declared in %s", what, r.sources.mention(first, f.line))
	}

	r.declared[what] = f.line
	return Entry{Line: f.line, Absent: r.flag(fields["absent"])}
}

func (r *reader) requiredName(f field, fields map[string]field) string {
	if !fields["name"].given() {
		r.problems.Addf(f.line, "this entry of %s has no name", f.key)
	}
	return r.name(fields["name"])
}

func (r *reader) topic(f field) Topic {
	fields := r.fields(f, "name", "partitions", "replicas", "config", "absent")
	name := r.requiredName(f, fields)
	if name == "" {
		return Topic{}
	}
	if err := client.CheckTopicName(name); err != nil {
		r.problems.Addf(fields["name"].line, "%w", err)
	}
	if config.IsInternal(name) {
		r.problems.Addf(fields["name"].line, "%s is an internal topic, which the brokers manage", name)
	}

	t := Topic{
		Entry: r.declare(f, fields, "topic "+name), Name: name,
		Partitions: r.count(fields["partitions"], math.MaxInt32), PartitionsLine: fields["partitions"].line,
		Replicas: r.count(fields["replicas"], math.MaxInt16), ReplicasLine: fields["replicas"].line,
	}
	t.Config = r.settings(config.Topics, fields["config"])
	return t
}

func (r *reader) group(f field) Group {
	fields := r.fields(f, "name", "config", "absent")
	name := r.requiredName(f, fields)
	if name == "" {
		return Group{}
	}

	g := Group{Entry: r.declare(f, fields, "group "+name), Name: name, Config: r.settings(config.Groups, fields["config"])}
	if len(g.Config) == 0 && !g.Absent {
		r.problems.Addf(f.line, "group %s has no config; absent: true removes its settings", name)
	}
	return g
}

func (r *reader) settings(table *config.Table, f field) (list []Setting) {
	for _, setting := range r.pairs(f) {
		list = append(list, Setting{setting.line, setting.key, r.settingValue(table, setting)})
	}
	return list
}

func (r *reader) settingValue(table *config.Table, f field) string {
	parts := []field{f}
	if f.node.Kind == yaml.SequenceNode {
		parts = items(f)
	}

	var words []string
	for _, part := range parts {
		word, ok := r.text(part)
		if !ok {
			return ""
		}
		words = append(words, word)
	}

	value, err := units.Setting(table, f.key, strings.Join(words, ","))
	if err != nil {
		r.problems.Addf(f.line, "%w", err)
	}
	return Canonical(f.key, value)
}

// Canonical gives all spellings of the value of a topic's or a group's setting one form.
func Canonical(name, value string) string {
	if p := cmp.Or(config.Topics.Lookup(name), config.Groups.Lookup(name)); p != nil {
		return p.Canonical(value)
	}
	return strings.TrimSpace(value)
}

func (r *reader) role(f field) Principal {
	fields := r.fields(f, "name", "acls", "absent")
	name := r.requiredName(f, fields)
	if name == "" {
		return Principal{}
	}

	role := r.rolePrincipal(fields["name"].line, name)
	return Principal{Entry: r.declare(f, fields, role), Name: role, ACLs: r.rules(fields["acls"], role)}
}

func (r *reader) rolePrincipal(line int, name string) string {
	if name == acl.RolePrefix || strings.Contains(name, "*") {
		r.problems.Addf(line, "role %q: expected a name without *", name)
	}
	return acl.RolePrefix + strings.TrimPrefix(name, acl.RolePrefix)
}

func (r *reader) user(f field) Principal {
	fields := r.fields(f, "name", "customType", "passwordFile", "mechanisms", "roles", "acls", "absent")
	name := r.requiredName(f, fields)
	if name == "" {
		return Principal{}
	}

	name = aclname.Principal(name)
	user := Principal{
		Entry: r.declare(f, fields, name), Name: name, ACLs: r.rules(fields["acls"], name),
		PasswordFile: r.name(fields["passwordFile"]), PasswordLine: fields["passwordFile"].line, CustomType: r.flag(fields["customType"]),
	}
	canLogIn := strings.HasPrefix(name, UserPrefix) && name != UserPrefix && name != UserPrefix+"*"
	switch {
	case strings.HasPrefix(name, acl.RolePrefix):
		r.problems.Addf(f.line, "%s belongs under roles", name)
	case user.PasswordFile != "" && !canLogIn:
		r.problems.Addf(user.PasswordLine, "%s cannot have a password, because it is not a single user%s", name, userHint(name))
	}

	for _, item := range items(fields["mechanisms"]) {
		mechanism, ok := client.ScramMechanism(strings.ToUpper(r.name(item)))
		if !ok {
			r.problems.Addf(item.line, "mechanisms: expected SCRAM-SHA-256 or SCRAM-SHA-512")
		}
		user.Mechanisms = append(user.Mechanisms, mechanism)
	}
	for _, item := range items(fields["roles"]) {
		role := r.rolePrincipal(item.line, r.name(item))
		user.ACLs = append(user.ACLs, ACL{item.line, aclname.Binding(role, name)})
	}
	return user
}

// userHint helps with the name of a user that has a colon, and so is taken for a principal of another type.
func userHint(principal string) string {
	if mistake := aclname.CheckPrincipal(principal); mistake.OfType {
		return ": " + mistake.Text
	}
	return ""
}

func (r *reader) quota(f field) Quota {
	fields := r.fields(f, "user", "client", "ip", "limits", "absent")
	entity := Entity{r.name(fields["user"]), r.name(fields["client"]), r.name(fields["ip"])}
	if (entity.IP == "") == (entity.User+entity.Client == "") {
		r.problems.Addf(f.line, "a quota is for a user, a client, both of them, or an ip")
		return Quota{}
	}

	names := []string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}
	if entity.IP != "" {
		names = []string{"connection_creation_rate"}
	}

	q := Quota{Entry: r.declare(f, fields, "the quota of "+entity.Canonical().String()), Entity: entity, Limits: map[string]float64{}}
	for _, limit := range r.pairs(fields["limits"]) {
		if !slices.Contains(names, limit.key) {
			r.problems.Addf(limit.line, "there is no limit %.100q for %s; %s", limit.key, entity, suggestKey(limit.key, names))
		}
		q.Limits[limit.key] = r.limit(limit)
	}
	if len(q.Limits) == 0 && !q.Absent {
		r.problems.Addf(f.line, "the quota of %s has no limits; absent: true removes it", entity)
	}
	return q
}

func (r *reader) limit(f field) float64 {
	text, ok := r.text(f)
	if !ok {
		return 0
	}

	value, err := units.Quota(f.key, text)
	if err != nil {
		r.problems.Addf(f.line, "%w", err)
	} else if value <= 0 {
		r.problems.Addf(f.line, "%s must be greater than 0", f.key)
	}
	return value
}

// Canonical gives all spellings of an IP address one form.
func (e Entity) Canonical() Entity {
	if ip, err := netip.ParseAddr(e.IP); err == nil {
		e.IP = ip.Unmap().String()
	}
	return e
}
