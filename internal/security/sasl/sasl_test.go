// SPDX-License-Identifier: Apache-2.0

package sasl

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"os"
	"strconv"
	"strings"
	"testing"

	client "github.com/twmb/franz-go/pkg/sasl"
	clientplain "github.com/twmb/franz-go/pkg/sasl/plain"
	clientscram "github.com/twmb/franz-go/pkg/sasl/scram"
)

// people maps users to passwords, which are the same for all mechanisms.
type people map[string]string

func (p people) Password(user string) (string, bool) {
	password, ok := p[user]
	return password, ok
}

func (p people) Scram(user, mechanism string) (Credential, bool) {
	password, ok := p[user]
	if !ok {
		return Decoy([]byte("secret"), user, mechanism), false
	}
	c, err := Derive(mechanism, password, []byte("salt of "+user), MinIterations)
	return c, err == nil
}

var everybody = people{"admin": "pencil", "a=b,c": "p,=", "*": "star", "line\nbreak": "x", "jörg": "größe", "=2C": "y"}

func mechanismOf(name, user, password string) client.Mechanism {
	switch name {
	case ScramSHA256:
		return clientscram.Auth{User: user, Pass: password}.AsSha256Mechanism()
	case ScramSHA512:
		return clientscram.Auth{User: user, Pass: password}.AsSha512Mechanism()
	}
	return clientplain.Auth{User: user, Pass: password}.AsMechanism()
}

var mechanisms = []string{Plain, ScramSHA256, ScramSHA512}

// login lets a client of franz-go log in, and returns all messages of both sides.
func login(t *testing.T, s Server, m client.Mechanism) (messages []string, err error) {
	t.Helper()
	session, message, err := m.Authenticate(context.Background(), "localhost")
	if err != nil {
		t.Fatal(err)
	}
	for range 5 {
		answer, done, err := s.Step(message)
		messages = append(messages, string(message), string(answer))
		if err != nil {
			return messages, err
		}
		finished, next, err := session.Challenge(answer)
		if err != nil {
			t.Fatalf("the client does not accept %q: %v", answer, err)
		}
		if finished != done {
			t.Fatalf("finished: client %v, server %v", finished, done)
		}
		if done {
			return messages, nil
		}
		message = next
	}
	t.Fatal("the login has no end")
	return nil, nil
}

func TestLogsIn(t *testing.T) {
	t.Parallel()
	for _, name := range mechanisms {
		for user, password := range everybody {
			s := New(name, everybody)
			if _, err := login(t, s, mechanismOf(name, user, password)); err != nil || s.User() != user {
				t.Errorf("%s, %q: logged in as %q, %v", name, user, s.User(), err)
			}
			if _, _, err := s.Step([]byte("n,,n=admin,r=x")); err == nil {
				t.Errorf("%s: a message after the last one was answered", name)
			}
		}
	}
	if New("GSSAPI", everybody) != nil {
		t.Error("GSSAPI has no passwords")
	}
}

// A wrong password and an unknown user look the same to the client, and different in the log.
func TestRefuses(t *testing.T) {
	t.Parallel()
	for _, name := range mechanisms {
		told := map[string]bool{}
		lengths := map[int]bool{}
		cases := []struct{ user, cause string }{{"admin", `wrong password for user "admin"`}, {"nob\nody", `there is no user "nob\nody"`}}
		for _, c := range cases {
			s := New(name, everybody)
			messages, err := login(t, s, mechanismOf(name, c.user, "tweety"))
			var r *Refusal
			if !errors.As(err, &r) || !strings.HasPrefix(r.Cause, c.cause) || strings.Contains(r.Cause+r.Told, "tweety") {
				t.Errorf("%s, %q: %v", name, c.user, err)
				continue
			}
			if s.User() != "" {
				t.Errorf("%s: the user is %q after a refusal", name, s.User())
			}
			told[r.Told], lengths[len(messages)] = true, true
		}
		if len(told) != 1 || len(lengths) != 1 {
			t.Errorf("%s: the client can tell whether the user exists: %v, %v", name, told, lengths)
		}
	}
}

func TestPlainMessages(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]string{
		"":                         "expected 3 tokens, got 1",
		"admin\x00pencil":          "expected 3 tokens, got 2",
		"\x00admin\x00pencil\x00":  "expected 3 tokens, got 4",
		strings.Repeat("\x00", 9):  "expected 3 tokens, got 4",
		"\x00\x00pencil":           "username not specified",
		"\x00admin\x00":            "password not specified",
		"\x00admin\x00pencil2":     "Invalid username or password",
		"\x00admin\x00Pencil":      "Invalid username or password",
		"\x00ADMIN\x00pencil":      "Invalid username or password",
		"root\x00admin\x00pencil":  "authorization id that is different",
		"admin\x00admin\x00wrong":  "Invalid username or password",
		"admin\x00admin\x00pencil": "",
	} {
		_, done, err := New(Plain, everybody).Step([]byte(message))
		var r *Refusal
		if want == "" {
			if err != nil || !done {
				t.Errorf("%q: %v", message, err)
			}
		} else if !errors.As(err, &r) || !strings.Contains(r.Told, want) || strings.Contains(r.Cause, "pencil") {
			t.Errorf("%q: %v, want %s", message, err, want)
		}
	}
}

// The example of RFC 7677.
func TestScramExample(t *testing.T) {
	t.Parallel()
	salt, _ := base64.StdEncoding.DecodeString("W22ZaJ0SNY7soEsUEjb6gQ==")
	c, err := Derive(ScramSHA256, "pencil", salt, 4096)
	if err != nil {
		t.Fatal(err)
	}
	s := New(ScramSHA256, credentials{"user": c}).(*scram)
	s.nonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
	converse(t, s, []string{
		"n,,n=user,r=rOprNGfwEbeRWgbNEkqO",
		"r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096",
		"c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
		"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
	})
}

// TestRealClients repeats logins that other projects' clients have made here. kafka-python has none with
// SCRAM, because it does not escape the comma in the user's name.
func TestRealClients(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/clients.txt")
	if err != nil {
		t.Fatal(err)
	}
	count := 0
	for line := range strings.Lines(string(data)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		columns := strings.Split(strings.TrimSpace(line), "\t")
		name, mechanism, messages := columns[0], columns[1], columns[2:]
		for i := range messages {
			if messages[i], err = strconv.Unquote(messages[i]); err != nil {
				t.Fatalf("malformed: %s", line)
			}
		}
		count++
		t.Run(name+" "+mechanism, func(t *testing.T) {
			t.Parallel()
			if mechanism == Plain {
				converse(t, New(Plain, people{"a=b,c": "pen cil"}), messages)
				return
			}
			var nonce, salt string
			iterations := 0
			if _, err := fmt.Sscanf(strings.ReplaceAll(messages[1], ",", " "), "r=%s s=%s i=%d", &nonce, &salt, &iterations); err != nil {
				t.Fatal(err)
			}
			raw, err := base64.StdEncoding.DecodeString(salt)
			if err != nil {
				t.Fatal(err)
			}
			c, err := Derive(mechanism, "pen cil", raw, iterations)
			if err != nil {
				t.Fatal(err)
			}
			s := New(mechanism, credentials{"a=b,c": c}).(*scram)
			s.nonce = nonce[len(messages[0])-len("n,,n=a=3Db=2Cc,r="):]
			converse(t, s, messages)
		})
	}
	if count < 20 {
		t.Errorf("only %d logins", count)
	}
}

type credentials map[string]Credential

func (c credentials) Password(string) (string, bool) { return "", false }
func (c credentials) Scram(user, _ string) (Credential, bool) {
	found, ok := c[user]
	return found, ok
}

// converse repeats a recorded login: the client's messages in turn with ours.
func converse(t *testing.T, s Server, messages []string) {
	t.Helper()
	for i := 0; i < len(messages); i += 2 {
		answer, done, err := s.Step([]byte(messages[i]))
		if err != nil || string(answer) != messages[i+1] || done != (i+2 == len(messages)) {
			t.Fatalf("%q: answer %q, done %v, %v; want %q", messages[i], answer, done, err, messages[i+1])
		}
	}
}

func TestScramFirstMessages(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]string{
		"n,,n=admin,r=abc":                     "",
		"n,a=admin,n=admin,r=abc":              "",
		"n,a=a=3Db=2Cc,n=a=3Db=2Cc,r=abc":      "",
		"n,,n=admin,r=abc,x=y,tokenauth=false": "",
		"n,,n=admin,r=abc,tokenauth=true":      "delegation tokens are not accepted",
		"n,a=root,n=admin,r=abc":               `user "admin" asks to act as "root"`,
		"":                                     "n,,",
		"n":                                    "n,,",
		"n,":                                   "n,,",
		"n,,":                                  "user and nonce",
		"n,,n=admin":                           "user and nonce",
		"n,,n=admin,r=":                        "nonce",
		"n,,n=admin,r=a b":                     "nonce",
		"n,,n=admin,r=\xff":                    "UTF-8",
		"y,,n=admin,r=abc":                     "channel binding",
		"p=tls-unique,,n=admin,r=abc":          "channel binding",
		"n,,m=x,n=admin,r=abc":                 "user and nonce",
		"n,,r=abc,n=admin":                     "user and nonce",
		"n,,n=,r=abc":                          "name",
		"n,,n=a=b,r=abc":                       "name",
		"n,,n=a=2,r=abc":                       "name",
		"n,,n=a\x00b,r=abc":                    "name",
		"n,admin,n=admin,r=abc":                "authorization id",
		"n,a=,n=admin,r=abc":                   "authorization id",
		"n,,n=admin,r=abc,":                    "extension",
		"n,,n=admin,r=abc,x":                   "extension",
		"n,,n=admin,r=abc,1=x":                 "extension",
		"\x00admin\x00pencil":                  "n,,",
		"n,,n=" + strings.Repeat("a", 1000) + "=,r=abc": "name",
	} {
		s := New(ScramSHA512, everybody)
		answer, done, err := s.Step([]byte(message))
		if want == "" {
			if err != nil || done || !strings.HasPrefix(string(answer), "r=abc") || !strings.HasSuffix(string(answer), ",i=4096") {
				t.Errorf("%q: %q, %v, %v", message, answer, done, err)
			}
			continue
		}
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "pencil") {
			t.Errorf("%q: %q, %v; want %s", message, answer, err, want)
		}
		if _, _, err := s.Step([]byte("n,,n=admin,r=abc")); err == nil {
			t.Errorf("%q: the login went on after an error", message)
		}
	}
}

// The final message of one login fits no other, and no part of it can be left out.
func TestScramFinalMessages(t *testing.T) {
	t.Parallel()
	begin := func() (Server, client.Session, []byte) {
		s := New(ScramSHA256, everybody)
		session, first, err := mechanismOf(ScramSHA256, "admin", "pencil").Authenticate(context.Background(), "")
		if err != nil {
			t.Fatal(err)
		}
		answer, _, err := s.Step(first)
		if err != nil {
			t.Fatal(err)
		}
		_, final, err := session.Challenge(answer)
		if err != nil {
			t.Fatal(err)
		}
		return s, session, final
	}
	_, _, old := begin()
	replace := func(a, b string) func(string) string {
		return func(s string) string { return strings.Replace(s, a, b, 1) }
	}
	for name, change := range map[string]func(string) string{
		"recorded":    func(string) string { return string(old) },
		"empty":       func(string) string { return "" },
		"binding":     replace("c=biws", "c=bi"),
		"other":       replace("c=biws", "c=eSws"),
		"no proof":    func(s string) string { before, _, _ := strings.Cut(s, ",p="); return before },
		"empty proof": func(s string) string { before, _, _ := strings.Cut(s, ",p="); return before + ",p=" },
		"nonce":       replace("r=", "r=x"),
		"no nonce":    func(s string) string { _, proof, _ := strings.Cut(s, ",p="); return "c=biws,p=" + proof },
		"extension":   replace(",p=", ",x=y,p="),
		"bad, base64": replace(",p=", ",p=="),
		"after":       func(s string) string { return s + ",x=y" },
	} {
		s, _, final := begin()
		if _, done, err := s.Step([]byte(change(string(final)))); err == nil || done {
			t.Errorf("%s: accepted", name)
		}
		if _, _, err := s.Step(final); err == nil {
			t.Errorf("%s: the good message was accepted after it", name)
		}
	}
	s, _, final := begin()
	for cut := range len(final) {
		copied := *s.(*scram)
		if _, _, err := copied.Step(final[:cut]); err == nil {
			t.Errorf("cut after %d of %d bytes, and accepted", cut, len(final))
		}
	}
}

// Clients of librdkafka before 2.6.1 repeat their own part of the nonce.
func TestScramRepeatedNonce(t *testing.T) {
	t.Parallel()
	salt := []byte("salt")
	c, err := Derive(ScramSHA512, "pencil", salt, MinIterations)
	if err != nil {
		t.Fatal(err)
	}
	cases := map[string]bool{
		"minetheirs":         true,
		"mineminetheirs":     true,
		"minemineminetheirs": false,
		"theirs":             false,
		"xminetheirs":        false,
		"minetheirsmine":     false,
	}
	for nonce, ok := range cases {
		s := New(ScramSHA512, credentials{"user": c}).(*scram)
		s.nonce = "theirs"
		first, _, err := s.Step([]byte("n,,n=user,r=mine"))
		if err != nil {
			t.Fatal(err)
		}
		unproven := "c=biws,r=" + nonce
		signed := "n=user,r=mine," + string(first) + "," + unproven
		salted, err := pbkdf2.Key(sha512.New, "pencil", salt, MinIterations, 64)
		if err != nil {
			t.Fatal(err)
		}
		proof := mac(sha512.New, c.StoredKey, signed)
		subtle.XORBytes(proof, proof, mac(sha512.New, salted, "Client Key"))
		if _, done, err := s.Step([]byte(unproven + ",p=" + base64.StdEncoding.EncodeToString(proof))); done != ok || (err == nil) != ok {
			t.Errorf("%s: %v, %v", nonce, done, err)
		}
	}
}

func TestDecoy(t *testing.T) {
	t.Parallel()
	salts := map[string]int{}
	for i := range 200 {
		user := fmt.Sprint("u", i)
		for _, m := range []string{ScramSHA256, ScramSHA512} {
			a, b := Decoy([]byte("secret"), user, m), Decoy([]byte("secret"), user, m)
			if string(a.Salt) != string(b.Salt) || len(a.StoredKey) != hashOf(m)().Size() {
				t.Fatalf("%v, then %v", a, b)
			}
			if n := len(a.Salt); n < 20 || n > 26 {
				t.Errorf("salt of %d bytes", n)
			}
			salts[string(a.Salt)]++
		}
	}
	if len(salts) != 400 {
		t.Errorf("%d salts for 400 credentials", len(salts))
	}
	if other := Decoy([]byte("other"), "u1", ScramSHA256); salts[string(other.Salt)] > 0 {
		t.Error("the salt does not depend on the secret")
	}
}

func TestCredentialsPrintNoKeys(t *testing.T) {
	t.Parallel()
	c := Credential{Salt: []byte("tweety"), StoredKey: []byte("tweety"), ServerKey: []byte("tweety"), Iterations: 4096}
	text := fmt.Sprintf("%v %+v %#v %s", c, c, c, []Credential{c})
	if strings.Contains(text, "tweety") || strings.Contains(text, "116") || !strings.Contains(text, "4096") {
		t.Error(text)
	}
}

// FuzzPlain: only the right password logs in, as the user it belongs to.
func FuzzPlain(f *testing.F) {
	f.Add([]byte("\x00admin\x00pencil"))
	f.Add([]byte("admin\x00admin\x00pencil"))
	f.Fuzz(func(t *testing.T, message []byte) {
		s := New(Plain, everybody)
		_, done, err := s.Step(message)
		if (err == nil) != done {
			t.Fatalf("done %v, %v", done, err)
		}
		if !done {
			return
		}
		if password, ok := everybody[s.User()]; !ok || !strings.HasSuffix(string(message), "\x00"+s.User()+"\x00"+password) {
			t.Fatalf("%q logs in as %q", message, s.User())
		}
	})
}

// FuzzScram: no messages without the password's key log in, whatever comes first.
func FuzzScram(f *testing.F) {
	f.Add("n,,n=admin,r=abc", "c=biws,r=abc,p=AAAA")
	f.Add("n,a=admin,n=admin,r=abc,x=y", "c=biws,r=abc,x=y,p=")
	salt := []byte("salt")
	known := credentials{}
	for user := range maps.Keys(everybody) {
		known[user] = Credential{Salt: salt, StoredKey: make([]byte, 32), ServerKey: make([]byte, 32), Iterations: MinIterations}
	}
	f.Fuzz(func(t *testing.T, first, final string) {
		s := New(ScramSHA256, known)
		answer, done, err := s.Step([]byte(first))
		if done || (err == nil && !strings.HasPrefix(string(answer), "r=")) {
			t.Fatalf("%q: %q, %v", first, answer, err)
		}
		nonce, _, _ := strings.Cut(string(answer), ",")
		if _, done, err := s.Step([]byte(strings.Replace(final, "r=abc", nonce, 1))); done || err == nil {
			t.Fatalf("%q, %q log in", first, final)
		}
	})
}
