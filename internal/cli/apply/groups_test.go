// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestGroupSettings(t *testing.T) {
	t.Parallel()
	root, sasl := startSecured(t)
	for entries, want := range map[string]string{
		"{name: w, config: {gregor.share.order: keys}}":       "gregor.share.order",
		"{name: w, config: {gregor.share.odrer: key}}":        "group w: ",
		"{name: w, config: {share.delivery.count.limit: 99}}": "range 2 to 10",
		"{name: w}": "has no config", "{config: {a: b}}": "has no name",
		"{name: w, absent: true}, {name: w, absent: true}": "already declared",
	} {
		assert.Equal(t, "refused before a change: "+entries,
			strings.Contains(root.expect("groups: ["+entries+"]", "apply -f -", false, want), "nothing was changed"), true)
	}

	const file = `groups: [{name: s.workers, config: {gregor.share.order: key, gregor.share.retry.delay.ms: 2s}},
		{name: other, config: {errors.deadletterqueue.topic.name: dlq.x}}]`
	root.expect(file, "apply -f - --dry-run", true, "create group settings s.workers + gregor.share.order: key")
	root.expect(file, "apply -f -", true, "Applied 2 changes")
	root.expect(file, "apply -f - --check", true, "Nothing to change")
	root.expect("", "export", true, "- name: s.workers config: gregor.share.order: key gregor.share.retry.delay.ms: 2000 <nil>")
	root.expect("", "export", true, "groups: - name: other") // Otherwise --prune would remove its settings.
	root.expect("", "export --only topics", true, "{} <nil>")

	dir := t.TempDir()
	writeTree(t, dir, map[string]string{"password": "secret", "ci.yaml": `{topics: [{name: t}],
		users: [{name: ci, passwordFile: password, acls: [{cluster: true, allow: all}, {topic: t, allow: all}]}]}`})
	root.expect("", "apply -f "+filepath.Join(dir, "ci.yaml"), true, "Applied")
	ci := terminal{T: t, flags: "-b " + sasl + " -Xsecurity.protocol=sasl_plaintext -Xsasl.password=secret -Xsasl.username=ci"}
	ci.expect("", "export", true, "note: groups with gregor.share.order may be missing")
	ci.expect("", "export --only groups", false, "cannot read the settings of groups")

	root.expect("groups: [{name: s.workers, config: {gregor.share.order: none}}]", "apply -f -", true,
		"~ gregor.share.order: key -> none - gregor.share.retry.delay.ms: 2000 Applied")
	assert.Equal(t, "groups are exported although none is ordered", strings.Contains(root.expect("", "export", true, ""), "groups:"), false)
	root.expect("", "export --only groups", true, "groups: - name: other")
	const all = "--only topics,users,roles,quotas,groups"
	root.expect("", "export", true, "note: the settings of these groups are left out, and "+all+" includes them: other")
	root.expect("", "export "+all, true, "groups: - name: other")

	const prune = "apply -f - --prune --prefix s. --yes"
	root.expect("quotas: []", prune, true, "Nothing to change")
	root.expect("groups:", prune, false, "groups has no value")
	root.expect("groups: []", prune, true, "delete group settings s.workers - gregor.share.order: none Applied 1 change")
	root.expect("groups: [{name: other, absent: true}]", "apply -f - --reversible-only", false, "without a dead letter")
}
