// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"gregor/internal/testing/process"
)

// javaPaths has the folders of jars and of the benchmark's own classes.
type javaPaths struct {
	kafka, bookKeeper, classes string
}

func (p javaPaths) kafkaClassPath() string { return p.classes + ":" + p.kafka + "/*" }

// bookKeeperClassPath has Kafka's jars last, because both systems bring versions of the same libraries.
func (p javaPaths) bookKeeperClassPath() string {
	return p.classes + ":" + p.bookKeeper + "/*:" + p.kafka + "/*"
}

var bookKeeperFlags = []string{
	"--add-opens=java.base/java.io=ALL-UNNAMED", "--add-opens=java.base/java.nio=ALL-UNNAMED",
	"--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
	"-Djava.net.preferIPv4Stack=true", // A bookie cannot derive its id from the IPv6 address of loopback.
}

// command returns a command whose process cannot outlive the benchmark, and gets no signals from the terminal.
func command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return cmd
}

// clients are the JVMs that put load on all sides.
type clients struct {
	tools, appends *jvm
}

func newClients(paths javaPaths) clients {
	return clients{
		tools:   &jvm{flags: []string{"-cp", paths.kafkaClassPath()}},
		appends: &jvm{flags: append([]string{"-cp", paths.bookKeeperClassPath()}, bookKeeperFlags...)},
	}
}

func (c clients) pids() []int {
	var pids []int
	for _, j := range []*jvm{c.tools, c.appends} {
		if j.process != nil {
			pids = append(pids, j.process.Pid())
		}
	}
	return pids
}

func (c clients) stop() {
	c.tools.stop()
	c.appends.stop()
}

// jvm runs java/Host.java, for one goroutine. It starts with the first call of run. A call that fails ends it, so that
// no thread of a failed tool lives on into the next round.
type jvm struct {
	flags   []string
	process *process.Process
	input   io.WriteCloser
	output  *os.File
	lines   *bufio.Reader
}

func (j *jvm) start() error {
	// The heap has room for the buffers of 50 producers. The locale decides how the tools print numbers.
	args := []string{"-Xms1g", "-Xmx3g", "-XX:+UseSerialGC", "-Duser.language=en", "-Duser.country=US"}
	// The compilers go on for minutes on a slow processor. They get only the time that the load leaves.
	args = append(args, "-XX:ThreadPriorityPolicy=1", "-XX:CompilerThreadPriority=19", "-XX:-PrintWarnings")
	cmd := command("java", slices.Concat(args, j.flags, []string{"Host"})...)
	output, write, err := os.Pipe()
	if err != nil {
		return err
	}
	defer write.Close()
	cmd.Stdout, cmd.Stderr = write, write
	j.output, j.lines = output, bufio.NewReader(output)
	j.input, err = cmd.StdinPipe()
	if err != nil {
		return err
	}
	j.process, err = process.Start(cmd)
	return err
}

func (j *jvm) stop() {
	if j.process != nil {
		j.process.Kill()
		j.output.Close()
		j.process = nil
	}
}

// run calls the main methods of several programs at once, and returns their output. Each is a class followed by arguments.
func (j *jvm) run(ctx context.Context, programs ...[]string) (string, error) {
	var output strings.Builder
	if err := j.stream(ctx, func(line string) { output.WriteString(line) }, programs...); err != nil {
		return "", fmt.Errorf("%s: %w\n%.4000s", programs[0][0], err, &output)
	}
	return output.String(), nil
}

// stream is like run, but passes on each line of the output when it is printed.
func (j *jvm) stream(ctx context.Context, printed func(line string), programs ...[]string) error {
	if j.process == nil {
		if err := j.start(); err != nil {
			return err
		}
	}
	defer context.AfterFunc(ctx, j.process.Kill)()
	if err := j.exchange(programs, printed); err != nil {
		j.stop()
		return cmp.Or(ctx.Err(), err)
	}
	return nil
}

func (j *jvm) exchange(programs [][]string, printed func(line string)) error {
	var request strings.Builder
	for _, words := range programs {
		request.WriteString(strings.Join(words, "\t") + "\n")
	}
	if _, err := io.WriteString(j.input, request.String()+"\n"); err != nil {
		return err
	}
	for {
		line, err := j.lines.ReadString('\n')
		switch {
		case err != nil:
			return fmt.Errorf("the client's JVM has ended: %w", err)
		case line == "=ok\n":
			return nil
		case line == "=failed\n":
			return errToolFailed
		}
		printed(line)
	}
}

var errToolFailed = errors.New("the tool has failed")
