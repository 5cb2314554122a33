// SPDX-License-Identifier: Apache-2.0

//go:build interop

// Package plugins tests Java plug-ins with a real Java and real servers.
package plugins

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql"

	"gregor/internal/testing/localmysql"
	"gregor/interop/fixture"
)

// repository has the jars that interop/install has fetched with Maven.
func repository() string { return fixture.Cache("plugins-repository") }

// attempt runs gregor, and returns both of its outputs.
func attempt(t *testing.T, args ...string) (string, error) {
	cmd := exec.CommandContext(t.Context(), fixture.Cache("gregor"), args...)
	cmd.Env = append(os.Environ(), "MAVEN_REPOSITORY="+repository())
	output, err := cmd.CombinedOutput()
	return string(output), err
}

// gregor runs a command that must succeed.
func gregor(t *testing.T, args ...string) string {
	t.Helper()
	output, err := attempt(t, args...)
	if err != nil {
		t.Fatalf("gregor %s: %v\n%s", strings.Join(args, " "), err, output)
	}
	return output
}

// installed returns a new directory with these plug-ins.
func installed(t *testing.T, plugins ...string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "java")
	gregor(t, append([]string{"connect", "install", "--dir", dir, "--repository", repository()}, plugins...)...)
	return dir
}

// startDatabase runs "mariadb" or "mysql" until the test ends.
func startDatabase(t *testing.T, kind string) *localmysql.Server {
	t.Helper()
	start := localmysql.StartMariaDB
	if kind == "mysql" {
		start = func() (*localmysql.Server, error) {
			return localmysql.StartMySQL(fixture.Cache("mysql", "bin", "mysqld"))
		}
	}

	server, err := start()
	fixture.Check(t, err)
	t.Cleanup(func() { fixture.Check(t, server.Stop()) })
	return server
}

func execute(t *testing.T, server *localmysql.Server, statements string) {
	t.Helper()
	_, err := server.DB.ExecContext(t.Context(), statements)
	fixture.Check(t, err)
}
