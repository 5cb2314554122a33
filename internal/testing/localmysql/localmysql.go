// SPDX-License-Identifier: Apache-2.0

// Package localmysql starts MariaDB or MySQL on loopback with temporary data and a binary log, for examples and tests.
// The program must import the driver "mysql".
package localmysql

import (
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/process"
)

// User has all rights, and Database is empty at first.
const (
	User     = "owner"
	Database = "shop"
)

// Server is a running server that does not sync its files.
type Server struct {
	Port, Password string
	DB             *sql.DB // accepts several statements in one call

	dir     string
	process *process.Process
}

// StartMariaDB starts the machine's MariaDB, and returns when it takes connections.
func StartMariaDB() (*Server, error) {
	for _, name := range []string{"mariadbd", "/usr/sbin/mariadbd"} {
		if program, err := exec.LookPath(name); err == nil {
			return start([]string{"mariadb-install-db", "--skip-test-db"}, []string{program, "--binlog-format=ROW"},
				"--innodb-log-file-size=8M", "--debug-no-sync")
		}
	}
	return nil, errors.New("MariaDB is not installed (on Debian: apt install mariadb-server)")
}

// StartMySQL does the same with the given mysqld.
func StartMySQL(program string) (*Server, error) {
	return start([]string{program, "--initialize-insecure"}, []string{program, "--mysqlx=OFF"}, "--innodb-redo-log-capacity=8M")
}

func start(create, serve []string, common ...string) (*Server, error) {
	address, err := freeport.Addr()
	if err != nil {
		return nil, err
	}
	s := &Server{Password: rand.Text()}
	_, s.Port, _ = net.SplitHostPort(address)

	s.DB, err = sql.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/%s?multiStatements=true", User, s.Password, address, Database))
	if err != nil {
		return nil, err
	}
	if s.dir, err = os.MkdirTemp("", "mysql"); err != nil {
		return nil, err
	}

	if err := s.launch(slices.Concat(create, common), slices.Concat(serve, common)); err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	return s, nil
}

func (s *Server) command(args []string) *exec.Cmd {
	first := []string{
		"--no-defaults", "--datadir=" + filepath.Join(s.dir, "data"), "--tmpdir=" + s.dir, "--skip-name-resolve",
		"--innodb-flush-log-at-trx-commit=0", "--sync-binlog=0", "--character-set-server=utf8mb4",
	}
	if os.Getuid() == 0 {
		first = append(first, "--user=root")
	}
	return exec.Command(args[0], append(first, args[1:]...)...)
}

func (s *Server) launch(create, serve []string) (err error) {
	if output, err := s.command(create).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", create[0], err, output)
	}

	script := filepath.Join(s.dir, "init.sql")
	statements := fmt.Sprintf("CREATE DATABASE %s;\nCREATE USER %s IDENTIFIED BY '%s';\nGRANT ALL ON *.* TO %[2]s;\n", Database, User, s.Password)
	if err := os.WriteFile(script, []byte(statements), 0o600); err != nil {
		return err
	}

	log := filepath.Join(s.dir, "log")
	serve = append(serve, "--bind-address=127.0.0.1", "--port="+s.Port, "--socket=socket", "--init-file="+script,
		"--log-bin=binlog", "--server-id=1", "--default-time-zone=+00:00")
	if s.process, err = process.StartWithLog(s.command(serve), log); err != nil {
		return err
	}

	err = await.Success(await.Limit, func() error {
		if s.process.Ended() {
			return nil
		}
		return s.DB.Ping()
	})
	if err != nil || s.process.Ended() {
		output, _ := os.ReadFile(log)
		return errors.Join(fmt.Errorf("%s has not started:\n%s", serve[0], output), err)
	}
	return nil
}

// Stop ends the server and deletes its data.
func (s *Server) Stop() error {
	err := s.DB.Close()
	if s.process != nil {
		s.process.Kill()
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}
