// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"gregor/internal/testing/assert"
)

const sample = `topics:
  - name: "007"
    partitions: 3
    config:
      retention.ms: 7d
      cleanup.policy: compact,delete
users:
  - name: "no"
    roles: [billing]
    acls:
      - topic: orders*
        allow: [read]
`

func TestFormsOfOneFile(t *testing.T) {
	const user = "users: [{name: no, roles: billing, acls: [{topic: orders, pattern: PREFIXED, allow: Read}]}]"
	for name, text := range map[string]string{
		"plain":  sample,
		"BOM":    "\ufeff" + strings.ReplaceAll(sample, "\n", "\r\n"),
		"CR":     strings.ReplaceAll(sample, "\n", "\r"),
		"UTF-16": assert.Must(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(sample)),
		"documents": "---\ntopics: [{name: 007, partitions: '3', config: {retention.ms: 6.048e+08, cleanup.policy: [compact, delete]}}]\n" +
			"roles:\n---\n" + user + "\n---\n",
		"anchors": "x-base: &base {partitions: 1, config: {retention.ms: 1w, cleanup.policy: 'compact, delete'}}\n" +
			"topics: [{partitions: 3, <<: *base, name: 007}]\n" + user,
	} {
		file, err := Read(strings.NewReader(text))
		assert.NoError(t, err)
		assert.Equal(t, name, string(assert.Must(Format(file))), sample)
	}
}

func TestRefusals(t *testing.T) {
	const topic = "topics:\n  - name: a\n"
	const rule = "users:\n  - name: a\n    acls:\n      - "
	aliases := "x-0: &a0 [a, a]\n"
	for i := range 25 {
		aliases += fmt.Sprintf("x-%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}

	for _, c := range [][2]string{
		{"# nothing", "is empty"},
		{"- a", "line 1: the file: expected lines"},
		{"topics:\n  a: {}", "line 1: topics: expected a list"},
		{topic + "    partitons: 3", "line 3: there is no key \"partitons\" in topics; did you mean partitions?"},
		{topic + "    partitions:", "line 3: partitions has no value"},
		{topic + "    partitions: 1.000", "line 3: partitions: expected a whole number"},
		{topic + "    absent: maybe", "line 3: absent: expected true or false"},
		{topic + "    name: b", "line 3: name is already given in line 2"},
		{topic + "---\n" + topic, "line 5: topic a is already declared in line 2"},
		{topic + "  - name: a b", "line 3: \"a b\" is not a topic name"},
		{topic + "  - name: __consumer_offsets", "line 3: __consumer_offsets is an internal"},
		{topic + "  - partitions: 1", "line 3: this entry of topics has no name"},
		{topic + "    config: {retention.ms: 1M}", "line 3: retention.ms: expected"},
		{topic + "\tpartitions: 1\n", "line 3: this is not valid YAML"},
		{topic + strings.Repeat("  - name: b\n", 300) + "   replicas: 1\n" + topic, "line 303: this is not valid YAML"},
		{topic + "  - name: \"b\n" + strings.Repeat("  - name: c\n", 300), "line 3: this is not valid YAML"},
		{topic + "  - *other\n" + topic, "line 3: this is not valid YAML: unknown anchor"},
		{"```yaml\n" + topic, "Markdown"},
		{"topics:\n- name:\u00a0a\n  replicas: 1\n", "no-break space"},
		{topic + "# caf\xe9", "line 3: this is not UTF-8"},
		{topic + "  - name: !env b", "line 3: the tag !env"},
		{"users: [{name: a, password: b}]", "did you mean passwordFile?"},
		{"users: [{name: “a”}]", "typographic quotes"},
		{"users: [{name: 'Group:a', passwordFile: b}]", "cannot have a password"},
		{"users: [{name: a}, {name: 'User:a'}]", "already declared"},
		{rule + "topic: *\n", "needs quotes"},
		{rule + "{topic: a*b, allow: read}", "line 4: a*b: * is a wildcard only at the end"},
		{rule + "{topic: a, group: a, allow: read}", "line 4: expected exactly one"},
		{rule + "{topic: a}", "line 4: expected allow or deny"},
		{rule + "{topic: a, allow: fly}", "line 4: there is no operation"},
		{rule + "{topic: a, deny: read, hosts: []}", "line 4: hosts is empty"},
		{rule + "{cluster: false, allow: all}", "line 4: expected cluster: true"},
		{"quotas: [{user: a, ip: '::1'}]", "a quota is for"},
		{"quotas: [{user: a}]", "has no limits"},
		{"quotas: [{user: a, limits: {producer_byte_rat: 1}}]", "did you mean producer_byte_rate?"},

		{strings.Repeat(" ", maxBytes+1), "larger than 16 MiB"},
		{"[" + strings.Repeat("a,", maxValues), "more than 1000000 lines and values"},
		{strings.Repeat("[", 40) + strings.Repeat("]", 40), "line 1: this is nested more than 32"},
		{strings.Repeat("[", 100_000), "line 1: this is not valid YAML: exceeded max depth"},
		{"topics: &a [*a]", "an alias contains itself"},
		{aliases, "with its aliases written out"},
		{"x-a: " + strings.Repeat("a", maxValueBytes+1), "line 1: a value is longer"},
		{rule + "{topic: a, allow: [" + strings.Repeat("read,", 800) + "], hosts: [" + strings.Repeat("a,", 800) + "]}", "more than 500000 ACLs"},
	} {
		if _, err := Read(strings.NewReader(c[0])); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%.100q: %v, want %q", c[0], err, c[1])
		}
	}
}
