// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"strings"
	"testing"

	"gregor/connect/builtin"
	"gregor/internal/service/connect/server"
)

func TestPagesAreCurrent(t *testing.T) {
	for name, want := range server.ReferencePages(builtin.Plugins()) {
		got, err := os.ReadFile("../../../../../docs/reference/" + name)
		if err != nil || strings.ReplaceAll(string(got), "\r\n", "\n") != want {
			t.Errorf("docs/reference/%s is not current (%v): go generate ./internal/service/connect/server", name, err)
		}
	}
}
