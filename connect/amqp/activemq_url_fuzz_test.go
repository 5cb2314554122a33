// SPDX-License-Identifier: Apache-2.0

package amqp

import (
	"net"
	"net/url"
	"slices"
	"strings"
	"testing"
)

// FuzzBrokerURLs checks that an accepted list means the same in its plainest spelling, and that no error repeats a password.
func FuzzBrokerURLs(f *testing.F) {
	for _, text := range []string{"tcp://a", "failover:(ssl://a:1?x=y, stomp+ssl://[::1])?randomize=false", "failover://amqps://a,stomp://b", "amqp://u:hunter2@a"} {
		f.Add(text)
	}

	f.Fuzz(func(t *testing.T, text string) {
		got, err := parseBrokerURLs(text)
		if err != nil {
			if strings.Contains(err.Error(), "hunter2") {
				t.Fatalf("the error for %q has the password: %v", text, err)
			}
			return
		}

		var items []string
		for _, b := range got {
			// A host such as ":" has no spelling, and fails when it is dialled.
			if strings.ContainsAny(b.host, ":%[]") && net.ParseIP(b.host) == nil {
				return
			}
			u := url.URL{Scheme: "amqp", Host: net.JoinHostPort(b.host, b.port)}
			if b.stomp {
				u.Scheme = "stomp"
			}
			if b.tls {
				u.Scheme += "+ssl"
			}
			items = append(items, u.String())
		}
		plain := "failover:(" + strings.Join(items, ",") + ")"
		if again, err := parseBrokerURLs(plain); err != nil || !slices.Equal(again, got) {
			t.Fatalf("%q gives %v, but %q gives %v, %v", text, got, plain, again, err)
		}
	})
}
