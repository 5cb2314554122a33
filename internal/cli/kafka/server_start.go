// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"gregor/internal/cli/kafka/java"
)

// serverArgs is what kafka-server-start was asked for.
type serverArgs struct {
	daemon    bool
	file      string
	overrides []string // name=value
}

// parseServerArgs reads [-daemon] FILE [--override name=value]...
func parseServerArgs(e *Env, args []string) (serverArgs, error) {
	var s serverArgs
	if len(args) > 0 && args[0] == "-daemon" {
		s.daemon, args = true, args[1:]
	}
	o := java.NewOptions("Runs a broker: kafka-server-start [-daemon] server.properties [--override property=value]*")
	over := o.Text("override", "String", "A property that wins over the file's; may be repeated.")
	if len(args) == 0 {
		e.println("USAGE: kafka-server-start [-daemon] server.properties [--override property=value]*")
		return s, &java.Exit{Status: 1}
	}
	for _, a := range args {
		if a == "--help" || a == "--version" {
			if err := o.Parse([]string{a}); err != nil {
				return s, java.Failf("%s", err)
			}
			return s, o.MaybeHelp(e.Out)
		}
	}
	s.file = args[0]
	if strings.HasPrefix(s.file, "-") {
		return s, o.Usage("The first argument must be the server.properties file")
	}
	if err := o.Parse(args[1:]); err != nil {
		return s, o.Usage("%s", err)
	}
	if len(o.Positional) > 0 {
		return s, o.Usage("Found non argument parameters: %s", strings.Join(o.Positional, ","))
	}
	for _, kv := range over.Values {
		if !strings.Contains(kv, "=") {
			return s, java.Failf("--override %s: expected name=value", kv)
		}
	}
	s.overrides = over.Values
	return s, nil
}

func runServerStart(ctx context.Context, e *Env, args []string) error {
	s, err := parseServerArgs(e, args)
	if err != nil {
		return err
	}
	if s.daemon {
		again := []string{"kafka-server-start", s.file}
		for _, kv := range s.overrides {
			again = append(again, "--override", kv)
		}
		return startDaemon(e, s.file, "kafkaServer.out", again)
	}
	if e.Serve == nil {
		return java.Failf("this program was built without the server")
	}
	return e.Serve(ctx, s.file, s.overrides)
}

// startDaemon runs this program again, away from the terminal, with its output
// in $LOG_DIR (or ./logs) as Kafka's script has it.
func startDaemon(e *Env, properties, output string, args []string) error {
	if _, err := os.Stat(properties); err != nil {
		return java.Failf("%s", err)
	}
	dir := os.Getenv("LOG_DIR")
	if dir == "" {
		dir = "logs"
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return java.Failf("%s", err)
	}
	out, err := os.OpenFile(filepath.Join(dir, output), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o644)
	if err != nil {
		return java.Failf("%s", err)
	}
	defer out.Close()
	cmd := exec.Command(e.Self, args...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = detachedProcess()
	if err := cmd.Start(); err != nil {
		return java.Failf("%s", err)
	}
	fmt.Fprintf(e.Err, "started as process %d; output in %s\n", cmd.Process.Pid, out.Name())
	return cmd.Process.Release()
}
