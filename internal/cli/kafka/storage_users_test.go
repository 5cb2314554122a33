// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/client"
)

func TestFoundingUsers(t *testing.T) {
	t.Parallel()
	m, _ := client.ScramMechanism("SCRAM-SHA-512")
	salt := []byte("a salt")
	key, err := m.SaltedPassword("se]cret", salt, 5000)
	if err != nil {
		t.Fatal(err)
	}
	inBase64 := base64.StdEncoding.EncodeToString
	users, err := foundingUsers([]string{
		`SCRAM-SHA-512=[name="alice",password=se]cret,iterations=5000,salt=` + inBase64(salt) + "]",
		"SCRAM-SHA-512=[name=alice,iterations=5000,salt=" + inBase64(salt) + ",saltedpassword=" + inBase64(key) + "]",
		"SCRAM-SHA-256=[name=bob,password=x]",
	})
	if err != nil || len(users) != 3 {
		t.Fatalf("%v, %v", users, err)
	}
	if !reflect.DeepEqual(users[0], users[1]) || users[0].ScramUser != (meta.ScramUser{Name: "alice", Mechanism: 2}) ||
		users[2].Iterations != 4096 || len(users[2].Salt) == 0 {
		t.Errorf("%+v", users)
	}
	const secret = "hunter2"
	for arg, want := range map[string]string{
		secret:                                                    "Failed to find equals sign",
		"PLAIN=[name=a,password=hunter2]":                         "The add-scram mechanism PLAIN is not supported.",
		"SCRAM-SHA-256=name=a":                                    "start with [",
		"SCRAM-SHA-256=[":                                         "end with ]",
		"SCRAM-SHA-256=[hunter2]":                                 "No equals sign",
		"SCRAM-SHA-256=[password=hunter2]":                        "You must supply 'name'",
		"SCRAM-SHA-256=[name=,password=x]":                        "must not be empty",
		"SCRAM-SHA-256=[name=a]":                                  "You must supply one of",
		"SCRAM-SHA-256=[name=a,saltedpassword=aaaa]":              "You must supply 'salt'",
		"SCRAM-SHA-256=[name=a,salt=hunter2,password=x]":          "Failed to decode given salt",
		"SCRAM-SHA-256=[name=a,password=hunter2,iterations=4095]": "must be >= 4096",
		"SCRAM-SHA-512=[name=a,password=x,iterations=16385]":      "must be <= 16384",
		"SCRAM-SHA-512=[name=a,password=x,iterations=x]":          "Failed to parse iterations",
		"SCRAM-SHA-512=[name=a,password=x,rounds=5000]":           "Unknown SCRAM configurations: rounds",
	} {
		if _, err := foundingUsers([]string{arg}); err == nil || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v, want %s", arg, err, want)
		}
	}
}

// TestStorageFormatAddScram: the credentials are in a file that only its owner may read, and in no output.
func TestStorageFormatAddScram(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	data, conf := filepath.Join(dir, "data"), filepath.Join(dir, "server.properties")
	if err := os.WriteFile(conf, []byte("process.roles=broker,controller\nnode.id=7\nlog.dirs="+data+"\ncontroller.listener.names=C\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	format := []string{"format", "-s", "-t", "abc", "-c", conf, "--add-scram", "SCRAM-SHA-256=[name=alice,password=hunter2]"}
	if _, complaints, status := run(t, "kafka-storage", append(format, "-f", "gregor.version=1")...); status != 1 ||
		!strings.Contains(complaints, "No feature:gregor.version with feature level 1") {
		t.Errorf("at level 1: status %d, %s", status, complaints)
	}
	out, complaints, status := run(t, "kafka-storage", format...)
	if status != 0 || strings.Contains(out+complaints, "hunter2") {
		t.Fatalf("status %d, %s%s", status, out, complaints)
	}
	users, err := quorum.ReadUsers(vfs.OS(), filepath.Join(data, "__cluster_metadata-0"))
	if err != nil || len(users) != 1 || users[0].Name != "alice" {
		t.Errorf("%v, %v", users, err)
	}
	if info, err := os.Stat(filepath.Join(data, "__cluster_metadata-0", quorum.UsersFile)); err != nil ||
		(runtime.GOOS != "windows" && info.Mode().Perm() != 0o600) {
		t.Errorf("%v, %v", info, err)
	}
}
