// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// library is a client library. Its program has the verbs, arguments and output lines of interop/README.md.
type library string

const (
	javaClient library = "java"
	javaShare  library = "java-share" // This is Java's share consumer.
	librdkafka library = "librdkafka"
	sarama     library = "sarama"
	kafkaGo    library = "kafka-go"
	kafkaJS    library = "kafkajs"
	kcat       library = "kcat" // It has no such program, and only the load lastRecords.
)

// interopPaths has the folders of the client programs.
type interopPaths struct {
	sources, cache, goClients string
}

func (p interopPaths) javaClasses() string { return filepath.Join(p.cache, "java") }

// command returns the program of a library other than Java's.
func (p interopPaths) command(l library, args []string) *exec.Cmd {
	line := map[library][]string{
		librdkafka: {filepath.Join(p.cache, "python", "bin", "python"), "-B", filepath.Join(p.sources, "python", "confluent.py")},
		sarama:     {filepath.Join(p.goClients, "sarama")},
		kafkaGo:    {filepath.Join(p.goClients, "segmentio")},
		kafkaJS:    {"node", filepath.Join(p.sources, "node", "client.js")},
	}[l]
	cmd := command(line[0], slices.Concat(line[1:], args)...)
	cmd.Env = append(os.Environ(), "NODE_PATH="+filepath.Join(p.cache, "node", "node_modules"))
	return cmd
}

// arguments translates settings, which have the names of Java's client or of interop/README.md, for a library's program.
func (l library) arguments(settings string) []string {
	words := strings.Fields(settings)
	for i, word := range words {
		if name, _, _ := strings.Cut(word, "="); l == librdkafka && strings.Contains(name, ".") {
			words[i] = "rdkafka." + strings.Replace(word, "fetch.max.wait.ms", "fetch.wait.max.ms", 1)
		}
	}
	return words
}

// javaProgram returns the class that has a verb, and the verb's name there.
func (l library) javaProgram(verb string) []string {
	switch {
	case l == javaShare:
		return []string{"Tuned", "share-" + verb}
	case verb == "consume" || verb == "produce" || verb == "admin":
		return []string{"Client", verb}
	}
	return []string{"Tuned", verb}
}

// clientLine is a line of a client's output. Only a line for a consumed record has a length.
type clientLine struct {
	tunedRecord
	Ready    bool     `json:"ready"`
	Done     bool     `json:"done"`
	Step     string   `json:"step"`
	Assigned []int32  `json:"assigned"`
	Figure   *float64 `json:"figure"`
	at       time.Time
}

func (l clientLine) isRecord() bool { return l.Length > 0 }

// runningClient is a client program. One goroutine calls its methods.
type runningClient struct {
	began   time.Time
	lines   chan clientLine // It is closed when the program has ended.
	failure error           // It is set before lines is closed.
	input   io.Closer       // A member leaves its group when this is closed. Java's programs have none.
	seen    []clientLine    // These are the lines that await has taken.
}

// start runs a verb of the case's library with the case's settings. The program ends with the run at the latest.
func (r *tunedRun) start(ctx context.Context, verb, topic, format string, values ...any) (*runningClient, error) {
	args := []string{"bootstrap=" + r.on.bootstrap(), "topic=" + topic, "group=" + r.group, "timeout=80"}
	if r.tls {
		args[0] = "bootstrap=" + r.on.nodes[0].tls
		args = append(args, "protocol=SSL", "ca="+r.on.trustStore())
	}
	args = append(args, r.library.arguments(r.settings+" "+fmt.Sprintf(format, values...))...)

	// The channel has room for all lines of a load, so that a line's time does not depend on when it is taken.
	c := &runningClient{began: time.Now(), lines: make(chan clientLine, 1<<14)}
	if r.library == javaClient || r.library == javaShare {
		program := append(r.library.javaProgram(verb), args...)
		go c.collect(func(printed func(string)) error { return r.session.clients.tools.stream(ctx, printed, program) })
		r.cleanups = append(r.cleanups, c.discard) // The JVM serves one program at a time.
		return c, nil
	}

	cmd := r.session.interop.command(r.library, append([]string{verb}, args...))
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	cmd.Stderr = cmd.Stdout
	c.input, err = cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}

	kill := func() { _ = cmd.Process.Kill() } // The program may have ended by itself.
	context.AfterFunc(ctx, kill)
	r.cleanups = append(r.cleanups, c.discard, kill)
	go c.collect(func(printed func(string)) error {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			printed(lines.Text() + "\n")
		}
		return errors.Join(cmd.Wait(), ctx.Err())
	})
	return c, nil
}

// collect runs the program. Lines that are not JSON are the library's log, which explains a failure.
func (c *runningClient) collect(run func(printed func(string)) error) {
	defer close(c.lines)
	var logged strings.Builder
	err := run(func(text string) {
		line := clientLine{at: time.Now()}
		if json.Unmarshal([]byte(text), &line) != nil {
			logged.WriteString(text)
			return
		}
		c.lines <- line
	})
	if err != nil {
		c.failure = fmt.Errorf("%w: %.600s", err, &logged)
	}
}

func (c *runningClient) discard() {
	for range c.lines {
		continue
	}
}

// await returns the next line that is wanted.
func (c *runningClient) await(wanted func(clientLine) bool) (clientLine, error) {
	for line := range c.lines {
		c.seen = append(c.seen, line)
		if wanted(line) {
			return line, nil
		}
	}
	if c.failure != nil {
		return clientLine{}, fmt.Errorf("the client has failed after %d lines: %w", len(c.seen), c.failure)
	}
	return clientLine{}, fmt.Errorf("the client has ended early, after %d lines", len(c.seen))
}

// awaitRecords returns the time at which so many further records had arrived.
func (c *runningClient) awaitRecords(count int) (time.Time, error) {
	last, err := c.await(func(line clientLine) bool {
		if line.isRecord() {
			count--
		}
		return count == 0
	})
	return last.at, err
}

func (c *runningClient) awaitReady() error {
	_, err := c.await(func(line clientLine) bool { return line.Ready })
	return err
}

// awaitAssignment returns when a member has so many partitions.
func (c *runningClient) awaitAssignment(partitions int) error {
	_, err := c.await(func(line clientLine) bool { return len(line.Assigned) == partitions })
	return err
}

// awaitFigure returns the figure that a verb of Tuned.java prints, or else the milliseconds for which the program has run.
func (c *runningClient) awaitFigure() (float64, error) {
	last, err := c.await(func(line clientLine) bool { return line.Done || line.Figure != nil })
	if last.Figure != nil {
		return *last.Figure, nil
	}
	return inMilliseconds(last.at.Sub(c.began)), err
}
