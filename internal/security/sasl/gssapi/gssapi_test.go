// SPDX-License-Identifier: Apache-2.0

// Goal: only a fresh request with a valid ticket for this service logs in. Method: tickets that the
// test encrypts itself. A real KDC and other clients are in interop.
package gssapi

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/internal/config"
	"gregor/internal/security/sasl"
	"gregor/internal/testing/assert"
)

func writeFile(t testing.TB, dir, name, content string) string {
	t.Helper()
	file := filepath.Join(dir, name)
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

var testKeys = sync.OnceValue(func() *keytab.Keytab {
	keys := keytab.New()
	for _, service := range []string{"kafka/host", "mail/host"} {
		for _, id := range []int32{etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.RC4_HMAC} {
			assert.Must(0, keys.AddEntry(service, "HOME", "password", time.Unix(1, 0), 1, id))
		}
	}
	return keys
})

func testSettings(t testing.TB) config.Kerberos {
	dir := t.TempDir()
	return config.Kerberos{
		ConfigFile: writeFile(t, dir, "krb5.conf", ""), Keytab: writeFile(t, dir, "keytab", string(assert.Must(testKeys().Marshal()))),
		Principal: "kafka/host@HOME", Rules: []string{"DEFAULT"},
	}
}

// attempt describes a ticket, and what the client does to its request.
type attempt struct {
	client, service string
	encryption      int32
	start, end      time.Duration // from now
	tamper          func(*session, *messages.Ticket)
}

func newRequest(changes ...func(*attempt)) (*session, []byte) {
	a := attempt{"alice", "kafka/host", etypeID.AES256_CTS_HMAC_SHA1_96, 0, time.Hour, func(*session, *messages.Ticket) {}}
	for _, change := range changes {
		change(&a)
	}
	client, service, now := parseName(a.client, "HOME"), parseName(a.service, "HOME"), time.Now().UTC()
	ticket, key, err := messages.NewTicket(client.PrincipalName, client.realm, service.PrincipalName, service.realm,
		types.NewKrbFlags(), testKeys(), a.encryption, 1, now, now.Add(a.start), now.Add(a.end), now.Add(a.end))
	s := assert.Must(newSession(credential{client: client, key: assert.Must(key, err)}))
	a.tamper(s, &ticket)
	return s, assert.Must(s.request(ticket))
}

// untilChoice runs a login, and returns the client's last message without sending it.
func untilChoice(t *testing.T, server sasl.Server, client *session, message []byte) []byte {
	t.Helper()
	for last := false; !last; {
		answer, done, err := server.Step(message)
		if err != nil || done || server.User() != "" {
			t.Fatal(done, err)
		}
		if last, message, err = client.Challenge(answer); err != nil {
			t.Fatal(err)
		}
	}
	return message
}

func wantRefusal(t *testing.T, s sasl.Server, message []byte, want string) {
	t.Helper()
	if _, done, err := s.Step(message); done || err == nil || s.User() != "" || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, %v; want %q", done, err, want)
	}
}

func TestLoginAndReplay(t *testing.T) {
	t.Parallel()
	a := assert.Must(NewAcceptor(testSettings(t), &ReplayCache{}))
	client, request := newRequest()
	first := a.Begin()
	choice := untilChoice(t, first, client, request)
	if _, done, err := first.Step(choice); !done || first.User() != "alice" {
		t.Fatal(first.User(), err)
	}
	wantRefusal(t, a.Begin(), request, "replay")

	rotated := slices.Concat(choice[:16], choice[20:], choice[16:20])
	rotated[7] = 12
	if err := checkLayer(rotated, client.key, false); err != nil {
		t.Errorf("a rotated token: %v", err)
	}

	second := a.Begin()
	client, request = newRequest()
	own := untilChoice(t, second, client, request)
	wantRefusal(t, second, choice, "checksum")
	wantRefusal(t, second, own, "after the last")
	if checkLayer(assert.Must(wrapLayer(client.key, sentByAcceptor, 1)), client.key, false) == nil {
		t.Error("the server's offer is accepted as the client's choice")
	}
}

func TestRefusedRequests(t *testing.T) {
	t.Parallel()
	a := assert.Must(NewAcceptor(testSettings(t), &ReplayCache{}))
	for want, change := range map[string]func(*attempt){
		"expired at":             func(a *attempt) { a.start, a.end = -time.Hour, -6*time.Minute },
		"not valid yet":          func(a *attempt) { a.start = time.Hour },
		`is for "mail/host@HOME`: func(a *attempt) { a.service = "mail/host" },
		"use AES":                func(a *attempt) { a.encryption = etypeID.RC4_HMAC },
		`applies to "a\nb@AWAY"`: func(a *attempt) { a.client = "a\nb@AWAY" },
	} {
		_, request := newRequest(change)
		wantRefusal(t, a.Begin(), request, want)
	}
	for want, tamper := range map[string]func(*session, *messages.Ticket){
		"another client":  func(s *session, _ *messages.Ticket) { s.authenticator.CName.NameString = []string{"admin"} },
		"than the ticket": func(s *session, _ *messages.Ticket) { s.authenticator.CRealm = "AWAY" },
		"clock differs": func(s *session, _ *messages.Ticket) {
			s.authenticator.CTime = s.authenticator.CTime.Add(-6 * time.Minute)
		},
		"not one of GSSAPI": func(s *session, _ *messages.Ticket) { s.authenticator.Cksum.Checksum = []byte{1} },
		"another key":       func(s *session, _ *messages.Ticket) { s.sessionKey.KeyValue[0]++ },
		"no key in":         func(_ *session, t *messages.Ticket) { t.EncPart.Cipher[30]++ },
		"decrypts":          func(_ *session, t *messages.Ticket) { t.EncPart.Cipher = []byte{1} },
		"more than":         func(_ *session, t *messages.Ticket) { t.EncPart.Cipher = make([]byte, sasl.MaxTokenBytes) },
	} {
		_, request := newRequest(func(a *attempt) { a.tamper = tamper })
		wantRefusal(t, a.Begin(), request, want)
	}
	_, request := newRequest()
	for n := range request {
		wantRefusal(t, a.Begin(), request[:n], "not the expected")
	}
}

func TestClientChecksBroker(t *testing.T) {
	t.Parallel()
	client, _ := newRequest()
	other, _ := newRequest()
	other.authenticator.Cusec = client.authenticator.Cusec + 1
	for want, a := range map[string]*accepted{
		"another key":     {sessionKey: other.sessionKey, authenticator: client.authenticator},
		"another request": {sessionKey: client.sessionKey, authenticator: other.authenticator},
	} {
		if _, _, err := client.Challenge(assert.Must(reply(a, 1))); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestFullReplayCache(t *testing.T) {
	t.Parallel()
	var c ReplayCache
	now := time.Unix(1000, 0)
	add := func(client string, i int) bool {
		return c.add(client, []byte(client+strconv.Itoa(i)), now.Add(time.Minute+time.Duration(i)), now)
	}
	add("victim", 0)
	for i := range maxReplayEntries + 10 {
		if !add("busy", i) {
			t.Fatal(i)
		}
	}
	if add("victim", 0) || !add("victim", 1) || !add("other", 0) || len(c.seen) != maxReplayEntries {
		t.Errorf("wrong answers, or %d entries", len(c.seen))
	}
	now = now.Add(time.Hour)
	if !add("later", 0) || len(c.seen) != 1 {
		t.Errorf("%d entries", len(c.seen))
	}
}

func TestBadKeytabs(t *testing.T) {
	t.Parallel()
	s, whole := testSettings(t), string(assert.Must(testKeys().Marshal()))
	for content, want := range map[string]string{
		"": "not a keytab", "text": "not a keytab", whole[:len(whole)-9]: "is damaged",
		strings.ReplaceAll(whole, "kafka", "other"): "no AES key for kafka/host@HOME",
	} {
		s.Keytab = writeFile(t, t.TempDir(), "keytab", content)
		_, err := NewAcceptor(s, nil)
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, string(testKeys().Entries[0].Key.KeyValue)) {
			t.Errorf("%q, want %q", text, want)
		}
	}
}

func TestReadsConfig(t *testing.T) {
	t.Parallel()
	dir, included := t.TempDir(), t.TempDir()
	writeFile(t, included, "home.conf", "[libdefaults]\ndefault_realm = HOME\n[realms]\nHOME = {\nkdc = a.invalid\n}")
	writeFile(t, included, "backup.conf~", "[libdefaults]\ndefault_realm = OLD")
	c, err := readConfig(writeFile(t, dir, "krb5.conf", "\xef\xbb\xbfincludedir "+included+
		"\r\n[libdefaults]\r\n default_realm = AWAY\r\n dns_canonicalize_hostname = fallback\r\n clockskew = 60\r\n[realms]\r\nAWAY = {\r\nkdc = b.invalid\r\n}\r\n"))
	if err != nil || c.LibDefaults.DefaultRealm != "HOME" || c.LibDefaults.Clockskew != time.Minute || len(c.Realms) != 2 {
		t.Errorf("%+v, %v", c, err)
	}
	cases := []string{
		"include " + filepath.Join(dir, "bad"),
		"include " + filepath.Join(dir, "missing"),
		"[realms]\n}",
		"[realms]\nA = { }",
	}
	for _, text := range cases {
		if _, err := readConfig(writeFile(t, dir, "bad", text)); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func FuzzMessages(f *testing.F) {
	a := assert.Must(NewAcceptor(testSettings(f), &ReplayCache{}))
	client, request := newRequest()
	f.Add(request)
	f.Add(assert.Must(reply(&accepted{sessionKey: client.sessionKey, authenticator: client.authenticator}, 1)))
	f.Add(assert.Must(wrapLayer(client.key, 0, 0)))
	other, _ := newRequest()
	f.Fuzz(func(t *testing.T, message []byte) {
		if got, err := a.accept(message, time.Now()); err == nil && got.user != "alice" {
			t.Fatalf("user %q", got.user)
		}
		if other.verify(message) == nil || checkLayer(message, other.key, false) == nil {
			t.Fatal("accepted with a key that has signed nothing")
		}
	})
}

func FuzzKeytab(f *testing.F) {
	f.Add(assert.Must(testKeys().Marshal()))
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, content []byte) {
		keys, err := readKeytab(writeFile(t, dir, "keytab", string(content)), parseName("kafka/host", "HOME"))
		if err == nil && !bytes.Contains(content, keys.Entries[0].Key.KeyValue) {
			t.Fatal("the key is not in the file")
		}
	})
}

func FuzzConfig(f *testing.F) {
	f.Add("clockskew = 5m", "HOME = {\nkdc = a.invalid\n}", ".invalid = HOME")
	f.Fuzz(func(t *testing.T, defaults, realms, domains string) {
		p := profile{sections: map[string][]string{"libdefaults": {defaults}, "realms": {realms}, "domain_realm": {domains}}}
		if c, err := p.parse(); (c == nil) == (err == nil) {
			t.Fatal(c, err)
		}
	})
}
