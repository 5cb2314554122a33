// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"
)

func TestFindsANameThatASystemLacks(t *testing.T) {
	const program = "./testdata/unix"
	if err := check(program, "darwin/arm64"); err != nil {
		t.Errorf("darwin/arm64: %v, want no error", err)
	}
	const want = "undefined: syscall.SIGSTOP"
	if err := check(program, "windows/amd64"); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("windows/amd64: %v, want %s", err, want)
	}
}

func TestChecksTestsToo(t *testing.T) {
	const want = "undefined: syscall.SIGSTOP"
	if err := check("./testdata/unixtest", "windows/amd64"); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("windows/amd64: %v, want %s", err, want)
	}
}
