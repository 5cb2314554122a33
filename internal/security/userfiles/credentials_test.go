// SPDX-License-Identifier: Apache-2.0

//go:build unix

package userfiles

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/testing/assert"
)

// newUser changes to an empty directory, in which HOME leads to the folder home through a symbolic link.
func newUser(t *testing.T) {
	root := t.TempDir()
	t.Chdir(root)
	assert.NoError(t, os.Mkdir("home", 0o700))
	assert.NoError(t, os.Symlink("home", "link"))
	t.Setenv("HOME", filepath.Join(root, "link"))
	for _, name := range append([]string{"XDG_CONFIG_HOME", "KAFKA_PROFILE_DIR"}, variables...) {
		t.Setenv(name, "")
	}
}

func write(t *testing.T, mode fs.FileMode, files ...string) {
	for _, file := range files {
		assert.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
		assert.NoError(t, os.WriteFile(file, []byte("made up"), mode))
		assert.NoError(t, os.Chmod(file, mode))
	}
}

func expect(t *testing.T, want bool, files ...string) {
	t.Helper()
	c := Find()
	for _, file := range files {
		assert.Equal(t, file+" is a credential", c.Contains(resolve(file)), want)
	}
}

func TestWellKnownNames(t *testing.T) {
	newUser(t)
	expect(t, true, "home/.aws/credentials", "home/.aws/sso/cache/a.json", "home/.ssh/authorized_keys", "home/.AWS/config",
		"home/.aws./config", "home/.netrc::$DATA", "home/.config/gregor/profiles/prod.properties", "other/.kube/config",
		"other/Library/Application Support/gregor/profiles/current", "other/AppData/Roaming/gcloud/credentials.db")
	expect(t, false, "home", "home/.config", "home/aws/credentials.csv", "home/.awsome/a", "home/gcloud/a", "app/.docker/logs/a")
}

func TestPrivateSettingsOfUnknownPrograms(t *testing.T) {
	newUser(t)
	secret := []string{"home/.toolrc", "home/.netrc.bak", "home/.config/tool/hosts.yml", "home/.tool/api_token", "home/.tool/a/client.key"}
	data := []string{
		"home/tokens.json", "home/.pm2/logs/auth.log", "home/.config/tool/main.log.1", "home/.inbox/a.json", "home/.events.jsonl",
		"home/.local/share/topics/tokens/partition=0/tokens+0+0000000000.json", "home/.lake/db/auth/metadata/v1.metadata.json",
	}
	write(t, 0o600, secret...)
	write(t, 0o600, data...)
	write(t, 0o644, "home/.public")

	expect(t, true, secret...)
	expect(t, false, data...)
	expect(t, false, "home/.public", "home/.tool", "home/.local/share/topics/tokens")
}

func TestPlacesThatTheEnvironmentNames(t *testing.T) {
	newUser(t)
	write(t, 0o644, "etc/aws")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", "etc/aws")
	t.Setenv("KUBECONFIG", "etc/a:etc/b")
	t.Setenv("KRB5CCNAME", "FILE:etc/tickets")
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("DOCKER_CONFIG", "home")

	expect(t, true, "etc/aws", "etc/a", "etc/b", "etc/tickets")
	expect(t, false, "etc/other", "FILE", os.DevNull, "home/orders")
}

func TestOtherPathsOfACredential(t *testing.T) {
	newUser(t)
	write(t, 0o644, "dotfiles/aws", "dotfiles/ssh/id", "home/.aws/config", "home/.pgpass")
	assert.NoError(t, os.Symlink("../../dotfiles/aws", "home/.aws/credentials"))
	assert.NoError(t, os.Symlink("../dotfiles/ssh", "home/.ssh"))
	assert.NoError(t, os.Link("home/.pgpass", "hard"))

	expect(t, true, "dotfiles/aws", "dotfiles/ssh/id", "dotfiles/ssh/authorized_keys", "hard")
	expect(t, false, "dotfiles/notes")
}

func TestProfilesAndTheFilesThatTheyName(t *testing.T) {
	newUser(t)
	t.Setenv("KAFKA_PROFILE_DIR", "logins")
	write(t, 0o600, "logins/current")
	assert.NoError(t, os.WriteFile("logins/prod.properties", []byte("ssl.keystore.location=keys\nssl.truststore.location=trust\n"+
		"config.providers=file\nconfig.providers.file.class=FileConfigProvider\nssl.key.password=${file:passwords:key}\n"), 0o600))

	expect(t, true, "logins/prod.properties", "logins/new.properties", "keys", "passwords")
	expect(t, false, "trust")
}

func BenchmarkContains(b *testing.B) {
	b.Setenv("HOME", b.TempDir())
	c, path := Find(), filepath.Join(b.TempDir(), "logs", "app.log")
	for b.Loop() {
		c.Contains(path)
	}
}
