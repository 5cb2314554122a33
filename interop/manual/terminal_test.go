//go:build interop

// SPDX-License-Identifier: Apache-2.0

package manual

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

// terminal is a reader's shell in an empty directory, in which Gregor and the client libraries are installed.
// Its server has free ports in place of the default ones, which other programs on this machine may use.
type terminal struct {
	*fixture.Folder
	env         []string
	serverFlags string
	localize    *strings.Replacer // turns the addresses of a page into those of this terminal
}

var (
	startsServer = regexp.MustCompile(`^(\./)?gregor server\b.*\n$`)
	duration     = regexp.MustCompile(`\d+ ms`)
)

func newTerminal(t *testing.T) *terminal {
	f := fixture.NewFolder(t)
	fixture.Check(t, os.Symlink(fixture.Cache("gregor"), f.File("gregor")))
	fixture.Check(t, os.Symlink(f.Dir, f.File("bin")))
	fixture.Check(t, os.Symlink(fixture.Cache("java", "libs"), f.File("libs")))
	fixture.Check(t, os.Symlink(fixture.Cache("node", "node_modules"), f.File("node_modules")))
	f.Write("go.mod", strings.Replace(read(t, "go.mod"), "module gregor", "module example.org/orders", 1))
	f.Write("go.sum", read(t, "go.sum"))

	broker := fixture.FreeAddr(t)
	metrics := fixture.FreeAddr(t)
	connect := fixture.FreeAddr(t)
	registry := fixture.FreeAddr(t)
	gateway := fixture.FreeAddr(t)
	_, port, err := net.SplitHostPort(broker)
	fixture.Check(t, err)
	return &terminal{
		Folder: f,
		env: append(os.Environ(), "PATH="+f.Dir+":"+fixture.Cache("python", "bin")+":"+os.Getenv("PATH"),
			"KAFKA_BROKERS="+broker, "KAFKA_CONNECT_URL=http://"+connect, "SCHEMA_REGISTRY_URL=http://"+registry),
		serverFlags: fmt.Sprintf(" --port %s -o gregor.http.listener=%s -o connect.listeners=http://%s -o registry.listeners=http://%s",
			port, metrics, connect, registry) + " -o gateway.listeners=http://" + gateway,
		localize: strings.NewReplacer(":9092", ":"+port, "127.0.0.1:9644", metrics, "127.0.0.1:8081", registry, "/home/you", f.Dir,
			"localhost:8082", gateway, "gregor doctor", "gregor doctor --metrics "+metrics),
	}
}

func (term *terminal) do(s step) {
	text := term.localize.Replace(s.text)
	want := term.localize.Replace(s.want)
	switch {
	case s.file != "":
		term.Write(s.file, text)
	case text == "make run\n":
		term.serve("bin/gregor server", want) // TestReadmeRunsTheProgram checks that make does the same.
	case startsServer.MatchString(text):
		term.serve(strings.TrimSpace(text), want)
	case s.repeats:
		fixture.Check(term.T, await.Success(await.Limit, func() error { return term.run(text, want) }))
	default:
		fixture.Check(term.T, term.run(text, want))
	}
}

// command returns one whose standard output and error both go to the output.
func (term *terminal) command(ctx context.Context, script string) (*exec.Cmd, *process.Output) {
	output := &process.Output{}
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = term.Dir, term.env
	cmd.Stdout, cmd.Stderr = output, output
	cmd.WaitDelay = time.Minute
	return cmd, output
}

// run compares lines in any order, because the order of partitions is not defined.
func (term *terminal) run(script, want string) error {
	ctx, cancel := context.WithTimeout(context.Background(), await.Limit)
	defer cancel()
	cmd, output := term.command(ctx, script)
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s%w\n%s", script, err, output)
	}
	if want != "" && !slices.Equal(slices.Sorted(strings.Lines(output.String())), slices.Sorted(strings.Lines(want))) {
		return fmt.Errorf("%sprinted\n%swhere the page has\n%s", script, output, want)
	}
	return nil
}

// serve runs a server until the test ends. Its log stands beside the lines that the page shows.
func (term *terminal) serve(line, want string) {
	t := term.T
	cmd, output := term.command(context.Background(), "exec "+line+term.serverFlags)
	server := process.StartInTest(t, cmd)
	t.Cleanup(func() {
		if err := server.Stop(await.Limit); err != nil {
			t.Errorf("%s: %v\n%s", line, err, output)
		}
	})
	await.Until(t, "the start of the server", func() (bool, string) {
		return server.Ended() || strings.Contains(output.String(), " started in "), output.String()
	})
	got := duration.ReplaceAllString(output.String(), "N ms")
	if server.Ended() || !strings.Contains(got, duration.ReplaceAllString(want, "N ms")) {
		t.Fatalf("%s printed\n%swhere the page has\n%s", line, output, want)
	}
}
