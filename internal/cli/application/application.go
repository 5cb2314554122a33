// SPDX-License-Identifier: Apache-2.0

// Package application runs a user's command, such as a test suite, with the addresses of brokers that exist only for it.
// No process of the command outlives the command, or this process.
package application

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"gregor/internal/base/procgroup"
)

// Command is a user's command.
type Command struct {
	// Args begin with the name of the program.
	Args []string
	// Brokers has the addresses with commas between them. RegistryURL is "" without a schema registry.
	Brokers, RegistryURL string
	In                   io.Reader
	Out, Err             io.Writer
}

// brokerVariables are the names under which gregor, Spring Boot and many applications look for the addresses.
var brokerVariables = []string{"KAFKA_BROKERS", "KAFKA_BOOTSTRAP_SERVERS", "SPRING_KAFKA_BOOTSTRAP_SERVERS"}

const registryVariable = "SCHEMA_REGISTRY_URL"

// environment returns the inherited variables with the addresses. It drops the profile, which would lead gregor to another cluster.
func (c Command) environment(inherited []string) []string {
	variables := slices.DeleteFunc(slices.Clone(inherited), func(v string) bool { return strings.HasPrefix(v, "KAFKA_PROFILE=") })
	for _, name := range brokerVariables {
		variables = append(variables, name+"="+c.Brokers) // Package exec takes the last value of a name.
	}
	if c.RegistryURL != "" {
		variables = append(variables, registryVariable+"="+c.RegistryURL)
	}
	return variables
}

func (c Command) prepare() *exec.Cmd {
	cmd := exec.Command(c.Args[0], c.Args[1:]...)
	cmd.Env = c.environment(os.Environ())
	cmd.Stdin, cmd.Stdout, cmd.Stderr = c.In, c.Out, c.Err
	return cmd
}

// The statuses of a shell for a command that it cannot start, and for one that a signal has ended.
const (
	notExecutable = 126
	notFound      = 127
	signalled     = 128
)

// EndingSignals returns the signals by which a user or a terminal ends this process. It leaves out those that are ignored, as under
// nohup, because a command must ignore them too.
func EndingSignals() []os.Signal {
	return slices.DeleteFunc([]os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT}, signal.Ignored)
}

// Run runs the command in the foreground, passes this process's signals on to it, and returns its status as a shell would.
// The error says why it did not start.
func (c Command) Run() (status int, _ error) {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, EndingSignals()...)
	defer signal.Stop(signals)

	p, err := procgroup.StartInForeground(c.prepare())
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return notFound, err
	}
	if err != nil {
		return notExecutable, err
	}

	for {
		select {
		case sig := <-signals:
			p.Signal(sig)
		case <-p.Ended():
			return statusOf(p.State()), nil
		}
	}
}

func statusOf(state *os.ProcessState) int {
	if status, ok := state.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return signalled + int(status.Signal())
	}
	return state.ExitCode()
}
