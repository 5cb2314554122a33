// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"path/filepath"
	"strings"

	"gregor/internal/cli/kafka/java"
)

// process is a server of ours that runs on this machine.
type process struct {
	pid  int
	args []string
	dir  string // its working directory, "" when not known
}

// config is the path of the file that the process was started with.
func (p process) config() string {
	for i, a := range p.args {
		if i == 0 || strings.HasPrefix(a, "-") || p.args[i-1] == "--override" {
			continue
		}
		if strings.HasSuffix(a, ".properties") {
			if !filepath.IsAbs(a) {
				a = filepath.Join(p.dir, a)
			}
			return a
		}
		if v, ok := strings.CutPrefix(a, "--config="); ok {
			return filepath.Join(p.dir, v)
		}
	}
	return ""
}

// isServer tells from its arguments that a process is a broker of ours.
func isServer(args []string) bool {
	if len(args) == 0 {
		return false
	}
	base := func(s string) string {
		return strings.TrimSuffix(strings.TrimSuffix(filepath.Base(s), ".exe"), ".sh")
	}
	switch base(args[0]) {
	case "kafka-server-start":
		return true
	case "gregor":
		return len(args) > 1 && (args[1] == "server" || base(args[1]) == "kafka-server-start")
	}
	return false
}

// serversToStop is which servers kafka-server-stop was asked to stop: those of a role or
// of a node, else all. Other words have no meaning, as in Kafka.
//
// Differs from Kafka: --help explains the tool and stops nothing.
func serversToStop(args []string) (role, node string, help bool) {
	for _, a := range args {
		if v, ok := strings.CutPrefix(a, "--process-role="); ok {
			role = v
		} else if v, ok := strings.CutPrefix(a, "--node-id="); ok {
			node = v
		} else if a == "--help" || a == "-h" {
			help = true
		}
	}
	return role, node, help
}

func runServerStop(_ context.Context, e *Env, args []string) error {
	role, node, help := serversToStop(args)
	if help {
		e.println("USAGE: kafka-server-stop [--process-role=role | --node-id=id]\nStops the brokers and controllers on this machine: all, or those of a role or node.")
		return nil
	}
	if role != "" && node != "" {
		e.println("When both node-id and process-role are provided, the value for node-id will take precedence")
	}
	all, err := runningServers()
	if err != nil {
		return java.Failf("%s", err)
	}
	if len(all) == 0 {
		e.println("No kafka server to stop")
		return &java.Exit{Status: 1}
	}
	for _, p := range all {
		if role != "" || node != "" {
			conf, err := loadProperties(p.config())
			if err != nil {
				e.println("Can not find the configuration file in the current directory. Please make sure the kafka stop process and the start process are called in the same directory.")
				return &java.Exit{Status: 1}
			}
			if (node != "" && conf["node.id"] != node) || (node == "" && conf["process.roles"] != role) {
				continue
			}
		}
		if err := terminateServer(p.pid); err != nil {
			return java.Failf("stop process %d: %s", p.pid, err)
		}
	}
	return nil
}
