// SPDX-License-Identifier: Apache-2.0

// Package localgregor runs nodes and clusters of Gregor as real processes, for suites and benchmarks.
package localgregor

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"

	"gregor/internal/testing/process"
)

// Node is one gregor server. The caller fills in the fields, and may change them between two starts. A start after Stop or Kill
// finds the same data. One goroutine at a time starts and ends a node, and the caller ends the node before it starts it again.
type Node struct {
	// Program is the path of gregor.
	Program string
	// Addr is the address of the plaintext listener for clients, and DataDir is log.dirs.
	Addr, DataDir string
	// Settings have the form name=value. They replace the properties for Addr and DataDir, and gregor.http.listener=none.
	// A later setting replaces an earlier one.
	Settings []string
	// Flags are further arguments of gregor server, such as --with all.
	Flags []string

	// Prefix is a command that executes the program in its own place, such as ip netns exec NAME.
	Prefix []string
	// Env has further environment variables.
	Env []string
	// LogFile is the file to which every start appends its output. Without a file, the latest start's output is kept in memory.
	LogFile string
	// Spawn replaces process.Start, if it is set. It may change the command first, including where the output goes.
	Spawn func(*exec.Cmd) (*process.Process, error)

	// Process is nil before the first start, and after Stop and Kill. It stays set if the node ends by itself.
	*process.Process

	memory   *process.Output // It has the latest start's output if there is no LogFile.
	logStart int64           // It is the size of LogFile before the latest start.
}

// CommandLine returns the program and its arguments. The overrides follow the node's settings.
func (n *Node) CommandLine(overrides ...string) []string {
	defaults := []string{"listeners=PLAINTEXT://" + n.Addr, "log.dirs=" + n.DataDir, "gregor.http.listener=none"}
	line := append([]string{n.Program, "server"}, n.Flags...)
	for _, setting := range slices.Concat(defaults, n.Settings, overrides) {
		line = append(line, "-o", setting)
	}
	return line
}

// Start starts the node, and returns when the node and its services serve. Otherwise it kills the node.
// The nodes of a quorum need each other to start, so use Cluster.Start for them.
func (n *Node) Start(ctx context.Context) error { return Cluster{n}.Start(ctx) }

// Launch starts the node, and does not wait. The overrides apply only to this start.
func (n *Node) Launch(overrides ...string) error {
	return n.LaunchCommand(n.CommandLine(overrides...)...)
}

// LaunchCommand is Launch with another command line, such as one with a properties file, or that of Kafka.
func (n *Node) LaunchCommand(line ...string) (err error) {
	line = slices.Concat(n.Prefix, line)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = append(os.Environ(), n.Env...)
	n.memory = &process.Output{}
	cmd.Stdout, cmd.Stderr = n.memory, n.memory

	if n.LogFile != "" {
		log, err := os.OpenFile(n.LogFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		defer log.Close() // The program has its own descriptor.
		info, err := log.Stat()
		if err != nil {
			return err
		}
		n.logStart = info.Size()
		cmd.Stdout, cmd.Stderr = log, log
	}

	spawn := process.Start
	if n.Spawn != nil {
		spawn = n.Spawn
	}
	n.Process, err = spawn(cmd)
	return err
}

// AwaitStart returns when the node has reported the end of its start. A node listens earlier, and a stop before the end is not clean.
func (n *Node) AwaitStart(ctx context.Context) error { return Cluster{n}.awaitStart(ctx) }

// Kill is kill -9. It returns when the process has ended, and does nothing if the node is down.
func (n *Node) Kill() {
	if n.Process != nil {
		n.Process.Kill()
		n.Process = nil
	}
}

// Stop stops the node as an operator does, and fails unless the node ends with status 0 within the limit.
// It does nothing if the node is down.
func (n *Node) Stop(limit time.Duration) error {
	if n.Process == nil {
		return nil
	}
	err := n.Process.Stop(limit)
	n.Process = nil
	if err != nil {
		return fmt.Errorf("clean stop of the node at %s: %w", n.Addr, err)
	}
	return nil
}

// Output returns what the node has printed since its latest start.
func (n *Node) Output() string {
	log := n.log()
	return log[min(int(n.logStart), len(log)):]
}

// errorTailBytes is how many of a log's last bytes an error has.
const errorTailBytes = 4000

// LogTail returns the last bytes of the node's log, which may include earlier starts.
func (n *Node) LogTail(bytes int) string {
	log := n.log()
	return log[max(len(log)-bytes, 0):]
}

func (n *Node) log() string {
	if n.LogFile == "" && n.memory != nil {
		return n.memory.String()
	}
	text, _ := os.ReadFile(n.LogFile) // A node that has never started has no log.
	return string(text)
}
