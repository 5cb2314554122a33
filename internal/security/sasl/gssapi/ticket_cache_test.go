// SPDX-License-Identifier: Apache-2.0

package gssapi

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/messages"

	"gregor/internal/testing/assert"
)

// ticketCache has a ticket of alice that expires at second 1000, and claims a number of addresses.
func ticketCache(addresses uint32) []byte {
	number := func(n uint32) string { return string(binary.BigEndian.AppendUint32(nil, n)) }
	data := func(s string) string { return number(uint32(len(s))) + s }
	alice := number(1) + number(1) + data("HOME") + data("alice")
	service := number(2) + number(2) + data("HOME") + data("krbtgt") + data("HOME")
	ticket := assert.Must((&messages.Ticket{Realm: "HOME", SName: grantingService("HOME")}).Marshal())
	return []byte("\x05\x04\x00\x00" + alice + alice + service + "\x00\x12" + data("key") + number(1) + number(1) + number(1000) +
		string(make([]byte, 9)) + number(addresses) + number(0) + data(string(ticket)) + data(""))
}

func TestTicketCache(t *testing.T) {
	t.Parallel()
	whole, now := ticketCache(0), time.Unix(999, 0)
	if c, err := parseTicketCache(whole, now); err != nil || c.client.String() != "alice@HOME" || string(c.key.KeyValue) != "key" {
		t.Error(c, err)
	}
	if _, err := parseTicketCache(whole, now.Add(time.Second)); err == nil {
		t.Error("an expired ticket is used")
	}
	if _, err := parseTicketCache(ticketCache(1<<31-1), now); err == nil {
		t.Error("a wrong count is accepted")
	}
	for n := range whole {
		if _, err := parseTicketCache(whole[:n], now); err == nil {
			t.Errorf("%d bytes are accepted", n)
		}
	}
}

func FuzzTicketCache(f *testing.F) {
	f.Add(ticketCache(0))
	f.Fuzz(func(t *testing.T, content []byte) {
		if c, err := parseTicketCache(content, time.Unix(999, 0)); err == nil && c.expires.Unix() < 1000 {
			t.Fatal("an expired ticket is used")
		}
	})
}
