// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/security/acl"
)

// A job may apply the same file to both clusters during a move. This file has what such a run must leave alone.

// protected is the setting with which brokers refuse to delete or trim a topic.
const protected = "gregor.protected"

func (t Topic) isOn(guard string) bool { return strings.EqualFold(t.Own[guard], "true") }

// keepsUndeclared tells whether a setting that the file leaves out stays.
func (p *planner) keepsUndeclared(want manifest.Topic, have Topic, name string) bool {
	if config.DeclaredScopes.Includes(name) {
		return false
	}

	const keeps = "topic %[1]s keeps %[2]s: true, which the file leaves out"
	switch {
	case have.isOn(name) && name == protected:
		p.Warnings.Addf(want.Line, keeps+". %[3]s", want.Name, name, config.HowToEndProtection(want.Name))
	case have.isOn(name):
		p.Warnings.Addf(want.Line, keeps+"; to lift it, run gregor config set %[1]s --unset %[2]s", want.Name, name)
	}
	return true
}

// keepsFence tells whether an entry that the file leaves out stays. Gregor is fenced by gregor.read.only, so it keeps none.
func (p *planner) keepsFence(want manifest.Principal, a client.ACL, siblings []client.ACL) bool {
	isGregor := p.state.Policy != nil
	if isGregor || want.Absent || !belongsToFence(a, siblings) {
		return false
	}

	p.Unmet.Addf(want.Line, "%q stays for everybody, because it may keep clients out after a move to another cluster; "+
		"gregor acl remove removes it", manifest.Describe(a))
	return true
}

// belongsToFence tells the entries that gregor link promote advises for a source that cannot make a topic read-only: the
// denial of writing to everybody, and on the same resource the permissions that keep the consumers and the link in.
func belongsToFence(a client.ACL, siblings []client.ACL) bool {
	if a.Principal != acl.Everybody || a.Host != "*" || a.Type != kmsg.ACLResourceTypeTopic {
		return false
	}

	denial := a
	denial.Operation, denial.Permission = kmsg.ACLOperationWrite, kmsg.ACLPermissionTypeDeny
	reads := a.Operation == kmsg.ACLOperationRead || a.Operation == kmsg.ACLOperationDescribeConfigs
	return a == denial || (reads && a.Permission == kmsg.ACLPermissionTypeAllow && slices.Contains(siblings, denial))
}

// withoutCopied returns a declaration that agrees with a mirror in all that its link copies, and reports the differences.
func (p *planner) withoutCopied(want manifest.Topic, have Topic) manifest.Topic {
	if have.Link == "" {
		return want
	}

	const waits = "topic %s is a mirror of link %s, and follows its source until it is promoted: it has %s"
	if want.Partitions > have.Partitions {
		p.Unmet.Addf(want.PartitionsLine, waits, want.Name, have.Link, "partitions: "+countOr(have.Partitions, ""))
		want.Partitions = have.Partitions
	}

	var settings []manifest.Setting
	for _, s := range want.Config {
		value, isSet := have.Own[s.Name]
		switch {
		case !config.MirrorScopes.Includes(s.Name):
			settings = append(settings, s)
		case !isSet:
			p.Unmet.Addf(s.Line, waits, want.Name, have.Link, "no "+s.Name)
		case value != s.Value:
			p.Unmet.Addf(s.Line, waits, want.Name, have.Link, settingText(s.Name, value))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(have.Own)) {
		if config.MirrorScopes.Includes(name) {
			settings = append(settings, manifest.Setting{Line: want.Line, Name: name, Value: have.Own[name]})
		}
	}

	want.Config = settings
	return want
}

func (p *planner) warnOfUnknownMirror(step Settings) {
	follows := func(s manifest.Setting) bool { return config.MirrorScopes.Includes(s.Name) }
	mayBeUndone := slices.ContainsFunc(step.Set, follows) || slices.ContainsFunc(step.Remove, config.MirrorScopes.Includes)
	if p.state.MirrorsUnknown && mayBeUndone {
		p.Warnings.Addf(step.Topic.Line, "if topic %s is a mirror, its link undoes this change; to tell, this user needs describe on the cluster",
			step.Topic.Name)
	}
}
