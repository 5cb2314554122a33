// SPDX-License-Identifier: Apache-2.0

// Package servers starts the Gregor nodes of a benchmark.
package servers

import (
	"context"
	"fmt"
	"os/exec"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/await"
	"gregor/internal/testing/cgroup"
	"gregor/internal/testing/process"
)

// Node is a node with a plaintext listener, and without metrics or a console.
type Node struct {
	// Program is the path of gregor.
	Program string
	Addr    string
	Dir     string
	// Settings have the form key=value, and override all others.
	Settings []string
	// Memory is the group that limits the node, or nil.
	Memory *cgroup.Group
}

// CommandLine returns the program and its arguments.
func (n Node) CommandLine() []string {
	settings := []string{"listeners=PLAINTEXT://" + n.Addr, "log.dirs=" + n.Dir, "gregor.http.listener=none"}
	line := []string{n.Program, "server"}
	for _, setting := range append(settings, n.Settings...) {
		line = append(line, "-o", setting)
	}
	if n.Memory != nil {
		return n.Memory.Enter(line)
	}
	return line
}

// Start returns when the node answers. Otherwise it ends the node, and its error has the node's output.
func (n Node) Start(ctx context.Context) (*process.Process, error) {
	var output process.Output
	line := n.CommandLine()
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Stdout = &output
	cmd.Stderr = &output
	running, err := process.Start(cmd)
	if err != nil {
		return nil, err
	}

	if err := n.awaitAnswer(ctx, running); err != nil {
		running.Kill()
		return nil, fmt.Errorf("the node at %s does not answer: %w\n%s", n.Addr, err, &output)
	}
	return running, nil
}

func (n Node) awaitAnswer(ctx context.Context, running *process.Process) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Addr))
	if err != nil {
		return err
	}
	defer client.Close()

	var last error
	_ = await.Success(await.Limit, func() error { // Its error only repeats last.
		last = client.Ping(ctx)
		if running.Ended() || ctx.Err() != nil {
			return nil //nolint:nilerr // No further attempt can succeed.
		}
		return last
	})
	return last
}
