// SPDX-License-Identifier: Apache-2.0

package acl

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
)

// TestKafka compares with the decisions of Kafka's StandardAuthorizer, which testdata/Authorize.java wrote.
func TestKafka(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/authorize.txt")
	if err != nil {
		t.Fatal(err)
	}
	var entries []Entry
	var rules *Rules
	options := Options{SuperUsers: []string{"User:root", "User:CN=n1,O=x"}}
	questions := 0
	for line := range strings.Lines(string(data)) {
		var e Entry
		var principal, host, name string
		var resource ResourceType
		var allowed uint16
		var everyone, writer int
		switch line[0] {
		case 'r':
			_, err = fmt.Sscanf(line, "rules %d", &everyone)
			options.AllowIfNoACL = everyone == 1
			entries, rules = nil, nil
		case '+':
			_, err = fmt.Sscanf(
				line, "+ %d %d %s %s %s %d %d", &e.Resource, &e.Pattern, &e.Name, &e.Principal, &e.Host,
				&e.Operation, &e.Permission,
			)
			entries = append(entries, e)
		case '?':
			_, err = fmt.Sscanf(line, "? %s %s %d %s %x %d", &principal, &host, &resource, &name, &allowed, &writer)
			if rules == nil {
				rules = NewRules(slices.Values(entries), options)
			}
			rights := rules.Of(principal, host)
			for op := Read; op <= TwoPhaseCommit; op++ {
				want := allowed&(1<<op) != 0
				why := rules.Of(principal, host).Why(resource, op, name)
				if got := rights.May(resource, op, name); got != want || why.Allowed != want {
					t.Errorf("%v\n%sMay %s: %v, Why: %s, Kafka: %v", entries, line, op, got, why, want)
				}
			}
			if got := rights.MayWriteSomeTopic(); got != (writer == 1) {
				t.Errorf("%v\n%sMayWriteSomeTopic: %v", entries, line, got)
			}
			questions++
		}
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
	}
	if questions != 480 {
		t.Errorf("%d questions", questions)
	}
}

// FuzzMay compares the compiled tables with the walk through all entries. Each three bytes of the
// input make an entry, so that names begin with each other often.
func FuzzMay(f *testing.F) {
	f.Add([]byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}, "abab", false)
	f.Add([]byte("the quick brown fox jumps over the lazy dog"), "b", true)
	for seed := range uint64(20) {
		b := make([]byte, 90)
		r := rand.New(rand.NewPCG(seed, 0))
		for i := range b {
			b[i] = byte(r.Uint32())
		}
		f.Add(b, []string{"a", "ab", "ba", "bbb", "abba"}[seed%5], seed%2 == 0)
	}
	principals := []string{"User:ann", "User:bob", Everybody, "Group:ann"}
	hosts := []string{anything, "10.0.0.1", "10.0.0.0/8", "::1"}
	f.Fuzz(func(t *testing.T, b []byte, name string, everyone bool) {
		var entries []Entry
		for ; len(b) >= 3; b = b[3:] {
			e := Entry{
				Resource: Topic + ResourceType(b[0]&1), Pattern: Literal + PatternType(b[0]>>1&1), Permission: Deny + Permission(b[0]>>2&1),
				Principal: principals[b[0]>>3&3], Host: hosts[b[0]>>5&3], Operation: All + Operation(b[1]%14),
			}
			for bits := int(b[2]) | 1<<(b[1]>>5); bits > 1; bits >>= 1 {
				e.Name += string(rune('a' + bits&1))
			}
			if e.Name == "" {
				e.Name = anything
			}
			entries = append(entries, e)
		}
		rules := NewRules(slices.Values(entries), Options{SuperUsers: []string{"User:root"}, AllowIfNoACL: everyone})
		for _, who := range append(principals, "User:root", "User:eve") {
			for _, host := range []string{"10.0.0.1", "10.2.3.4", "0:0:0:0:0:0:0:1", ""} {
				rights := rules.Of(who, host)
				for op := Read; op <= TwoPhaseCommit; op++ {
					if got, why := rights.May(Topic, op, name), rules.Of(who, host).Why(Topic, op, name); got != why.Allowed {
						t.Fatalf("%v: %s from %q, %s %q: %v, but %s", entries, who, host, op, name, got, why)
					}
				}
			}
		}
	})
}

func TestHosts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		host, client string
		want         bool
	}{
		{"*", "10.0.0.1", true},
		{"10.0.0.1", "10.0.0.1", true},
		{"10.0.0.1", "10.0.0.2", false},
		{"10.0.0.1", "::ffff:10.0.0.1", true},
		{"10.0.0.7/29", "10.0.0.1", true},
		{"10.0.0.7/29", "10.0.0.8", false},
		{"10.0.0.0/33", "10.0.0.0", false},
		{"0:0:0:0:0:0:0:1", "::1", true},
		{"fe80::/10", "fe80::1%eth0", true},
		{"fe80::/10", "10.0.0.1", false},
		{"example.org", "10.0.0.1", false},
		{"10.0.0.1", "", false},
	} {
		if got := isFrom(c.host, c.client); got != c.want {
			t.Errorf("%s includes %s: %v", c.host, c.client, got)
		}
	}
}

func TestWithoutRules(t *testing.T) {
	t.Parallel()
	var rules *Rules
	rights := rules.Of("User:ann", "10.0.0.1")
	if !rights.May(Cluster, Alter, ClusterName) || !rights.MayWriteSomeTopic() {
		t.Error("something is denied without access control")
	}
}

func TestManyClients(t *testing.T) {
	t.Parallel()
	rules := NewRules(slices.Values([]Entry{{Topic, Literal, "a", "User:7", anything, Read, Allow}}), Options{})
	for i := range 2 * maxClients {
		rules.Of(fmt.Sprintf("User:%d", i), "10.0.0.1")
	}
	if len(rules.rights) != maxClients {
		t.Errorf("%d clients are remembered", len(rules.rights))
	}
	if !rules.Of("User:7", "10.0.0.1").May(Topic, Read, "a") {
		t.Error("a right is lost")
	}
}

func TestReason(t *testing.T) {
	t.Parallel()
	rules := NewRules(slices.Values([]Entry{
		{Topic, Prefixed, "orders", "User:ann", anything, Write, Allow},
		{Topic, Literal, "orders-old", Everybody, "10.0.0.0/8", Write, Deny},
	}), Options{SuperUsers: []string{"User:root"}})
	for _, c := range [][3]string{
		{"User:ann", "orders-1", "allowed by the entry: allow User:ann from * to Write topic orders*"},
		{"User:ann", "orders-old", "denied by the entry: deny User:* from 10.0.0.0/8 to Write topic orders-old"},
		{"User:bob", "orders-1", "denied: no entry about the resource allows it"},
		{"User:bob", "bills", "denied: no entry is about the resource"},
		{"User:root", "orders-old", "allowed: the principal is in super.users"},
	} {
		if got := rules.Of(c[0], "10.0.0.1").Why(Topic, Write, c[1]).String(); got != c[2] {
			t.Errorf("%s, %s: %s", c[0], c[1], got)
		}
	}
}

func BenchmarkMay(b *testing.B) {
	const entries = 10_000
	name := func(i int) string { return fmt.Sprintf("team-%d.topic-%d", i%97, i) }
	for _, c := range []struct {
		title      string
		principals int
		pattern    PatternType
	}{{"literal", 1, Literal}, {"prefixed", 1, Prefixed}, {"1000 principals", 1000, Prefixed}} {
		b.Run(c.title, func(b *testing.B) {
			var all []Entry
			for i := range entries {
				all = append(all, Entry{Topic, c.pattern, name(i), fmt.Sprintf("User:%d", i%c.principals), anything, Read, Allow})
			}
			rights := NewRules(slices.Values(all), Options{}).Of("User:0", "10.0.0.1")
			var topics []string
			for i := range 1024 {
				topics = append(topics, name(i*7*c.principals%entries)+"x")
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if rights.May(Topic, Read, topics[i%len(topics)]) != (c.pattern == Prefixed) {
					b.Fatal("wrong")
				}
			}
		})
	}
}

func BenchmarkNewRules(b *testing.B) {
	var all []Entry
	for i := range 10_000 {
		all = append(all, Entry{Topic, Prefixed, fmt.Sprintf("topic-%d", i), fmt.Sprintf("User:%d", i%100), anything, Read, Allow})
	}
	for b.Loop() {
		NewRules(slices.Values(all), Options{}).Of("User:0", "10.0.0.1")
	}
}
