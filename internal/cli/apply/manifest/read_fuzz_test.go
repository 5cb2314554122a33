// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// declarations returns what Format writes of a file, without lines and in no particular order.
func declarations(f File) string {
	var all []string
	for _, t := range f.Topics {
		all = append(all, fmt.Sprintf("topic %q %d %d", t.Name, t.Partitions, t.Replicas))
		for _, s := range t.Config {
			all = append(all, fmt.Sprintf("setting %q %q %q", t.Name, s.Name, s.Value))
		}
	}
	for _, p := range f.Principals {
		all = append(all, fmt.Sprintf("principal %q", p.Name))
		for _, a := range p.ACLs {
			all = append(all, fmt.Sprintf("acl %#v", a.ACL))
		}
	}
	for _, q := range f.Quotas {
		all = append(all, fmt.Sprintf("quota %#v %v", q.Entity, q.Limits))
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), "\n")
}

// FuzzRead checks that a file is refused, or declares the same after export has written it.
func FuzzRead(f *testing.F) {
	f.Add([]byte(sample))
	f.Add([]byte("x-base: &base {partitions: 1, config: {retention.bytes: 1.5GiB}}\ntopics: [{<<: *base, name: a, replicas: 3}]\n---\n"))
	f.Add([]byte("roles: [{name: r, acls: [{cluster: true, deny: all, hosts: ['::1']}, {group: 'g*', pattern: literal, allow: read}]}]"))
	f.Add([]byte("quotas: [{user: <default>, client: c, limits: {producer_byte_rate: 1MiB, request_percentage: 12.5}}, {ip: 10.0.0.1, absent: true}]"))

	f.Fuzz(func(t *testing.T, text []byte) {
		file, err := Read(bytes.NewReader(text))
		if err != nil {
			return
		}

		// Export writes what exists, and an existing topic has partitions.
		file.Topics = slices.DeleteFunc(file.Topics, func(t Topic) bool { return t.Absent || t.Partitions == 0 })
		file.Principals = slices.DeleteFunc(file.Principals, func(p Principal) bool { return p.Absent })
		file.Quotas = slices.DeleteFunc(file.Quotas, func(q Quota) bool { return q.Absent })
		written, err := Format(file)
		if err != nil {
			t.Fatalf("%+v cannot be written: %v", file, err)
		}
		again, err := Read(bytes.NewReader(written))
		if err != nil || declarations(again) != declarations(file) {
			t.Fatalf("%s\nis written as\n%s\nand read as\n%s\n%v", declarations(file), written, declarations(again), err)
		}
	})
}
