// SPDX-License-Identifier: Apache-2.0

package localpostgres

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/process"
)

// Pooler is PgBouncer with transaction pooling. It takes any user without a password, and all clients share one session.
type Pooler struct {
	Port string

	dir     string
	process *process.Process
}

// PoolerPrepares reports whether the pgbouncer in PATH can support prepared statements, as it can from version 1.21 on.
func PoolerPrepares() (bool, error) {
	output, err := exec.Command(poolerProgram(), "--version").Output()
	if err != nil {
		return false, fmt.Errorf("PgBouncer is not installed (on Debian: apt install pgbouncer): %w", err)
	}
	var major, minor int
	_, err = fmt.Sscanf(string(output), "PgBouncer %d.%d", &major, &minor)
	return major > 1 || minor >= 21, err
}

func poolerProgram() string {
	if program, err := exec.LookPath("pgbouncer"); err == nil {
		return program
	}
	return "/usr/sbin/pgbouncer"
}

// StartPooler returns when PgBouncer takes connections. target is the login at the server, such as "host=127.0.0.1
// port=5432 user=ada". maxPrepared is the number of prepared statements to support, which needs [PoolerPrepares] unless it is 0.
func StartPooler(target string, maxPrepared int) (*Pooler, error) {
	prepares, err := PoolerPrepares()
	if err != nil {
		return nil, err
	}
	address, err := freeport.Addr()
	if err != nil {
		return nil, err
	}
	p := &Pooler{}
	_, p.Port, _ = net.SplitHostPort(address)

	settings := fmt.Sprintf("[databases]\n* = %s\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = %s\nunix_socket_dir =\n"+
		"auth_type = any\npool_mode = transaction\ndefault_pool_size = 1\n", target, p.Port)
	if prepares || maxPrepared > 0 {
		settings += fmt.Sprintf("max_prepared_statements = %d\n", maxPrepared)
	}
	if p.dir, err = serverDir(); err != nil {
		return nil, err
	}
	if err := p.launch(settings, address); err != nil {
		return nil, errors.Join(err, p.Stop())
	}
	return p, nil
}

func (p *Pooler) launch(settings, address string) (err error) {
	file, log := filepath.Join(p.dir, "pgbouncer.ini"), filepath.Join(p.dir, "log")
	if err := os.WriteFile(file, []byte(settings), 0o644); err != nil { // Only the folder's owner can reach it.
		return err
	}
	cmd := exec.Command(poolerProgram(), file)
	cmd.SysProcAttr = unprivileged()
	if p.process, err = process.StartWithLog(cmd, log); err != nil {
		return err
	}

	if err := await.Listener(await.Limit, address); err != nil {
		output, _ := os.ReadFile(log) // It only adds to the error.
		return fmt.Errorf("PgBouncer has not started: %w\n%s", err, output)
	}
	return nil
}

// Stop ends PgBouncer.
func (p *Pooler) Stop() error {
	if p.process != nil {
		p.process.Kill()
	}
	return os.RemoveAll(p.dir)
}
