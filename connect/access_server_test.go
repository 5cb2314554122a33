// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"errors"
	"os"
	"runtime"
	"testing"
)

func TestFilesOfTheServer(t *testing.T) {
	t.Chdir(t.TempDir())
	err := errors.Join(os.Mkdir("data", 0o700), os.WriteFile("audit.log", nil, 0o600), os.WriteFile("ca.pem", nil, 0o600))
	if err := errors.Join(err, os.Symlink("ca.pem", "link"), os.Link("audit.log", "hard")); err != nil {
		t.Skip("no links:", err)
	}
	a := Access{Forbidden: []string{"data", "audit.log"}, ReadOnly: []string{"ca.pem"}}
	allowed := map[string]string{
		"audit.log": "", "audit.log.1": "", "audit.log-20260301.gz": "", "hard": "", "ca.pem": "r", "link": "r",
		"audit.log.txt": "rw", "audit.log1": "rw", "data-1": "rw",
	}
	if runtime.GOOS == "linux" {
		allowed["/proc/self/environ"], allowed["/proc/thread-self/cmdline"], allowed["/dev/stdout"] = "", "", "rw"
	}
	for path, want := range allowed {
		got := ""
		if a.CheckPath(path) == nil {
			got += "r"
		}
		if a.CheckWrite(path) == nil {
			got += "w"
		}
		if got != want {
			t.Errorf("%s: allowed %q, want %q", path, got, want)
		}
	}
}

func TestConfinedAccessHasOnlyItsPaths(t *testing.T) {
	t.Chdir(t.TempDir())
	none, some := Access{Confined: true}, Access{Confined: true, Paths: []string{"own"}}
	for what, err := range map[string]error{
		"without paths": none.CheckPath("own/f"), "outside": some.CheckWrite("f"), "inherited": some.CheckInherited("environment"),
	} {
		if !errors.Is(err, ErrNotAllowed) {
			t.Errorf("%s: %v, want a refusal", what, err)
		}
	}
	if err := errors.Join(some.CheckWrite("own/f"), Access{}.CheckInherited("environment")); err != nil {
		t.Error(err)
	}
}

func TestSharedCredentialsAndSecrets(t *testing.T) {
	t.Chdir(t.TempDir())
	shared := Access{
		Forbidden: []string{"data"}, Credentials: []string{"keys", "data/keys"}, Secrets: map[string][]string{"secrets": {"node"}},
	}
	confined := shared
	confined.Confined, confined.Paths = true, []string{"."}
	for use, c := range map[string]struct {
		err     error
		allowed bool
	}{
		"a key store":                  {shared.CheckCredential("keys"), true},
		"a key store as data":          {shared.CheckPath("keys"), false},
		"a key store among the data":   {shared.CheckCredential("data/keys"), false},
		"a key store as properties":    {shared.CheckSecret("keys", "other"), false},
		"a key store with an owner":    {confined.CheckCredential("keys"), false},
		"another key":                  {shared.CheckSecret("secrets", "other"), true},
		"another key with an owner":    {confined.CheckSecret("secrets", "other"), false},
		"the node's key":               {shared.CheckSecret("secrets", "node"), false},
		"the node's key in a copy":     {shared.CheckSecret("secrets.1", "node"), false},
		"the same key of another file": {shared.CheckSecret("own", "node"), true},
		"the secrets as a target":      {shared.CheckWrite("secrets"), false},
	} {
		if (c.allowed && c.err != nil) || (!c.allowed && !errors.Is(c.err, ErrNotAllowed)) {
			t.Errorf("%s: %v, want allowed %v", use, c.err, c.allowed)
		}
	}
}
