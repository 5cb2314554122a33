// SPDX-License-Identifier: Apache-2.0

//go:build unix

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestTheDefaultRepositoryIsThatOfMaven(t *testing.T) {
	programs := t.TempDir()
	t.Setenv("PATH", programs)
	t.Setenv("HOME", programs)

	var in Installer
	if err := in.ensureRepository(t.Context()); !strings.Contains(fmt.Sprint(err), "with --repository") {
		t.Fatalf("without Maven the error is %v, want one that names the flag", err)
	}

	const address = "https://mirror.example/maven2"
	script := "#!/bin/sh\nprintf '\\033[0m" + address + "\\033[0m'\n"
	assert.NoError(t, os.WriteFile(filepath.Join(programs, "mvn"), []byte(script), 0o755))
	assert.NoError(t, in.ensureRepository(t.Context()))
	if got := in.Repository.String(); got != address {
		t.Errorf("the repository is %q, want %q", got, address)
	}
}
