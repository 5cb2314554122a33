// SPDX-License-Identifier: Apache-2.0

// Package localpostgres starts the machine's PostgreSQL on loopback with temporary data, for examples, tests and benchmarks.
package localpostgres

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/testing/freeport"
)

// User is the superuser, who needs no password.
const User = "postgres"

// Server is a server with wal_level=logical that does not sync its files.
type Server struct {
	Port string

	programs, dir string
}

// Programs returns the folder of the installed server's programs.
func Programs() (string, error) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/pg_ctl") // The pattern is valid.
	if len(found) > 0 {
		return filepath.Dir(found[len(found)-1]), nil
	}
	path, err := exec.LookPath("pg_ctl")
	if err != nil {
		return "", errors.New("PostgreSQL is not installed")
	}
	return filepath.Dir(path), nil
}

// Start returns when the server takes connections. programs is a folder like that of [Programs], and settings are
// lines of postgresql.conf.
func Start(programs string, settings ...string) (*Server, error) {
	return start(programs, settings, "initdb", "--no-sync", "--encoding=UTF8", "--locale=C", "--auth=trust", "--username="+User)
}

// StartStandby starts a server that follows this one through a new physical slot.
func (s *Server) StartStandby(slot string, settings ...string) (*Server, error) {
	return start(s.programs, settings, "pg_basebackup", "--no-sync", "--checkpoint=fast", "--write-recovery-conf", "--create-slot",
		"--slot="+slot, "--dbname=host=127.0.0.1 dbname=postgres user="+User+" port="+s.Port)
}

func start(programs string, settings []string, create ...string) (*Server, error) {
	address, err := freeport.Addr()
	if err != nil {
		return nil, err
	}
	s := &Server{programs: programs}
	_, s.Port, _ = net.SplitHostPort(address)
	if s.dir, err = serverDir(); err != nil {
		return nil, err
	}
	if err := s.launch(create, settings); err != nil {
		return nil, errors.Join(err, os.RemoveAll(s.dir))
	}
	return s, nil
}

// serverDir returns a new folder that belongs to the user of the servers.
func serverDir() (string, error) {
	const pattern = "gregor-postgres"
	if os.Getuid() != 0 {
		return os.MkdirTemp("", pattern)
	}

	dir, err := os.MkdirTemp("/tmp", pattern) // TMPDIR may be closed to other users.
	if err != nil {
		return "", err
	}
	return dir, os.Chown(dir, nobody, nobody)
}

func (s *Server) launch(create, settings []string) error {
	if err := s.run(append(create, "--pgdata=data")...); err != nil {
		return err
	}
	common := []string{"listen_addresses='127.0.0.1'", "port=" + s.Port, "unix_socket_directories=''", "fsync=off", "wal_level=logical",
		"jit=off"}
	text := strings.Join(slices.Concat(common, settings), "\n") + "\n"
	if err := os.WriteFile(filepath.Join(s.dir, "data", "postgresql.conf"), []byte(text), 0o600); err != nil {
		return err
	}
	return s.Control("start")
}

// Control runs a command of pg_ctl, such as restart or promote, and waits for its effect.
func (s *Server) Control(command ...string) error {
	return s.run(append([]string{"pg_ctl", "--pgdata=data", "--log=log", "--wait", "--timeout=120"}, command...)...)
}

// Stop ends the server and deletes its data.
func (s *Server) Stop() error {
	var err error
	if _, absent := os.Stat(filepath.Join(s.dir, "data", "postmaster.pid")); absent == nil {
		err = s.Control("stop", "--mode=immediate")
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}

// URL returns the address of a database for the superuser.
func (s *Server) URL(database string) string {
	return fmt.Sprintf("postgresql://%s@127.0.0.1:%s/%s?sslmode=disable", User, s.Port, database)
}

// nobody is the user of the server if this process is root's, which PostgreSQL refuses.
const nobody = 65534

func (s *Server) run(args ...string) error {
	cmd := exec.Command(filepath.Join(s.programs, args[0]), args[1:]...)
	cmd.Dir, cmd.SysProcAttr = s.dir, unprivileged()
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C", "TZ=UTC"}
	if output, err := cmd.CombinedOutput(); err != nil {
		log, _ := os.ReadFile(filepath.Join(s.dir, "log")) // There may be none yet.
		return fmt.Errorf("%s: %w\n%s%s", strings.Join(args, " "), err, output, log)
	}
	return nil
}
