// SPDX-License-Identifier: Apache-2.0

package command

import (
	"os"
	"path/filepath"
	"testing"
)

// All commands use the same order of precedence: flag, file, environment, default.
func TestWhichBrokers(t *testing.T) {
	file := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(file, []byte("bootstrap.servers=file:1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ flag, file, environment, want string }{
		{"flag:1", file, "environment:1", "flag:1"},
		{"", file, "environment:1", "file:1"},
		{"", "", "environment:1", "environment:1"},
		{"", "", "", DefaultBroker},
	} {
		t.Setenv("KAFKA_BROKERS", c.environment)
		cl := &Connection{Brokers: c.flag, File: c.file}
		if err := cl.FindBrokers(); err != nil || cl.Brokers != c.want {
			t.Errorf("%+v: %s, %v", c, cl.Brokers, err)
		}
	}
}
