// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"bufio"
	"crypto/x509"
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/security/certs/certstest"
)

// testdata has stores made by keytool (*.jks, *.p12) and openssl (*.key, node-openssl.p12), with the
// password storepass; the key in node.jks has otherpass, those in PEM keypass.

func file(name string) string { return filepath.Join("testdata", name) }

func text(t testing.TB, name string) string {
	t.Helper()
	b, err := os.ReadFile(file(name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func secret(s string) config.Secret { return config.NewSecret(s) }

func TestKeyStores(t *testing.T) {
	t.Parallel()
	pem := func(key string) config.Store {
		return config.Store{
			Key:          secret(text(t, key)),
			Certificates: secret(text(t, "node.crt") + text(t, "ca.pem")),
			KeyPassword:  secret("keypass"),
		}
	}
	for name, s := range map[string]config.Store{
		"JKS":               {File: file("node.jks"), Password: secret("storepass"), KeyPassword: secret("otherpass")},
		"PKCS12 of Java":    {File: file("node.p12"), Password: secret("storepass")},
		"PKCS12 of OpenSSL": {File: file("node-openssl.p12"), Password: secret("storepass")},
		"PKCS8":             pem("node.key"),
		"SEC1":              pem("node-sec1.key"),
		"AES":               pem("node-aes256.key"),
		"3DES":              pem("node-des3.key"),
		"HMAC-SHA-1":        pem("node-sha1.key"),
	} {
		c, err := open(s)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		got, err := c.certificates()
		if err != nil || len(got) != 1 || len(got[0].Certificate) != 2 || Subject(got[0].Leaf) != `CN=node.example,OU=Ünit\, one,O=Test` {
			t.Errorf("%s: %d certificates, %v", name, len(got), err)
		}
	}
}

// TestSavedPEM: editors and shells add byte-order marks, line ends and text, or write UTF-16.
func TestSavedPEM(t *testing.T) {
	t.Parallel()
	key, cert := text(t, "node-sec1.key"), text(t, "node.crt")
	wide := []byte{0xff, 0xfe}
	for _, c := range []byte(key + cert) {
		wide = append(wide, c, 0)
	}
	for name, b := range map[string][]byte{
		"marks":  []byte("\ufeff" + key + "\ufeff" + cert),
		"CRLF":   []byte(strings.ReplaceAll("Bag Attributes\n"+key+"subject=x\n"+cert+"end\n", "\n", "\r\n")),
		"UTF-16": wide,
	} {
		c, err := parse(b, "keypass", "")
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got, err := c.certificates(); err != nil || len(got) != 1 {
			t.Errorf("%s: %d certificates, %v", name, len(got), err)
		}
	}
	c, err := parse([]byte(key), "keypass", "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.certificates(); err == nil || err.Error() != "there is no certificate" {
		t.Errorf("a key alone: %v", err)
	}
}

func TestTrustStores(t *testing.T) {
	t.Parallel()
	for name, s := range map[string]config.Store{
		"JKS":                    {File: file("trust.jks"), Password: secret("storepass")},
		"JKS without a password": {File: file("trust.jks")},
		"PKCS12":                 {File: file("trust.p12"), Password: secret("storepass")},
		"PEM":                    {File: file("ca.pem")},
		"inline":                 {Certificates: secret(text(t, "ca.pem"))},
	} {
		c, err := open(s)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got, err := c.authorities(); err != nil || len(got) != 1 || Subject(got[0]) != "CN=Test CA" {
			t.Errorf("%s: %v %v", name, got, err)
		}
	}
	// Of a key store, Java trusts the marked certificates and the node's own.
	c, err := open(config.Store{File: file("node.jks"), Password: secret("storepass"), KeyPassword: secret("otherpass")})
	if err != nil || len(c.trusted) != 2 {
		t.Errorf("%d certificates, %v", len(c.trusted), err)
	}
}

func TestBadStores(t *testing.T) {
	t.Parallel()
	empty := filepath.Join(t.TempDir(), "empty")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	other, _ := certstest.New(t, "CA").Issue(t, "other")
	for _, c := range []struct {
		s    config.Store
		want string
	}{
		{config.Store{File: "testdata/absent"}, "no such file"},
		{config.Store{File: empty}, "the file is empty"},
		{config.Store{File: file("subjects.txt")}, "neither PEM nor PKCS12 nor JKS"},
		{config.Store{File: file("node.jks"), Password: secret("canary")}, "the password is wrong"},
		{config.Store{File: file("node.jks"), Password: secret("storepass"), KeyPassword: secret("canary")}, "private key: the password is wrong"},
		{config.Store{File: file("node.p12"), Password: secret("canary")}, "the password is wrong"},
		{config.Store{Key: secret(text(t, "node-aes256.key")), KeyPassword: secret("canary")}, "private key: the password is wrong"},
		{config.Store{Key: secret(text(t, "node-aes256.key"))}, "set ssl.key.password"},
		{config.Store{Key: secret(text(t, "node.key"))}, "there is no certificate"},
		{config.Store{Key: secret(text(t, "node.key")), Certificates: secret(other)}, "does not fit"},
		{config.Store{File: file("ca.pem")}, "no private key"},
	} {
		got, err := open(c.s)
		if err == nil {
			_, err = got.certificates()
		}
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "canary") {
			t.Errorf("%+v: %v, want %q", c.s, err, c.want)
		}
	}
}

// subjects.txt has names and what Java's X500Principal.getName returns for them.
func TestSubject(t *testing.T) {
	t.Parallel()
	lines := bufio.NewScanner(strings.NewReader(text(t, "subjects.txt")))
	n := 0
	for lines.Scan() {
		der, want, _ := strings.Cut(lines.Text(), " ")
		raw, err := hex.DecodeString(der)
		if err != nil {
			t.Fatal(err)
		}
		got := strings.ReplaceAll(Subject(&x509.Certificate{RawSubject: raw}), "\r", "<CR>")
		if got != want {
			t.Errorf("%s: %s, want %s", der, got, want)
		}
		n++
	}
	if n < 10 {
		t.Errorf("%d names", n)
	}
}

func FuzzParse(f *testing.F) {
	for _, name := range []string{"node.jks", "node.p12", "trust.jks", "trust.p12", "node-aes256.key", "node-sec1.key", "ca.pem"} {
		f.Add([]byte(text(f, name)))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) > 1<<16 {
			return
		}
		if c, err := parse(b, "storepass", "keypass"); err == nil {
			_, _ = c.certificates()
			_, _ = c.authorities()
		}
	})
}
