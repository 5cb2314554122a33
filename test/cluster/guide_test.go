// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
	"gregor/internal/testing/seeds"
)

// TestProcedures runs each procedure of the guide from the page's own commands, once as written and once with an interruption.
// Afterwards the cluster is healthy, has every acknowledged record once, and has no move, throttle or drained broker left.
// Method: each run gets three new secured nodes (guide_site_test.go) and a producer of counted records (guide_ledger_test.go).
// The cases are in the files guide_cases_*. TestProceduresAreCovered finds what they leave out.
func TestProcedures(t *testing.T) {
	t.Parallel()
	g := readGuide(t)
	for _, p := range seeds.Shard(t, procedures()) {
		if !onlyRequiredProcedures() {
			t.Run(p.name, func(t *testing.T) { p.rehearse(t, g, false) })
		}
		if !onlyRequiredProcedures() || p.required {
			t.Run(p.name+"Interrupted", func(t *testing.T) { p.rehearse(t, g, true) })
		}
	}
}

func onlyRequiredProcedures() bool { return os.Getenv("REQUIRED_ONLY") != "" && os.Getenv("RUN") == "" }

func procedures() []procedure {
	return slices.Concat(brokerProcedures(), lossProcedures(), metadataProcedures(), backupProcedures(), linkProcedures(),
		accessProcedures(), directoryProcedures())
}

// procedure is a case that runs all commands of some sections.
type procedure struct {
	name     string
	sections []string
	// required cases run, interrupted, before every change lands.
	required bool
	// prepare changes the site before it starts. It may be nil.
	prepare func(*rehearsal)
	// stopped leaves the start of the site to the steps.
	stopped bool
	steps   []step
}

// step is a command of a page, or an action: a step that the page has in prose, the making of a state, or a check.
type step struct {
	command string // a part of its text
	input   string
	output  string // a part of what it must print
	status  int
	repeats bool // until it has that status and output
	runsOn  bool // until endRunningCommand
	// during is called in the interrupted run while the command runs, and tells what follows.
	during func(*rehearsal, *typedCommand) sequel

	action          func(*rehearsal)
	onlyInterrupted bool
}

// sequel is what follows the interruption of a command.
type sequel int

const (
	mustSucceed sequel = iota
	isRepeated
	isDone // The interruption has followed the page's advice for it.
)

func typed(command string) step            { return step{command: command} }
func acted(action func(*rehearsal)) step   { return step{action: action} }
func halfway(action func(*rehearsal)) step { return step{action: action, onlyInterrupted: true} }

func (s step) interrupts() bool { return s.onlyInterrupted || s.during != nil }

func (s step) reading(input string) step {
	s.input = input
	return s
}

func (s step) printing(output string) step {
	s.output = output
	return s
}

func (s step) failing() step {
	s.status = 1
	return s
}

func (s step) repeated() step {
	s.repeats = true
	return s
}

func (s step) leftRunning() step {
	s.runsOn = true
	return s
}

func (s step) interruptedBy(during func(*rehearsal, *typedCommand) sequel) step {
	s.during = during
	return s
}

// rehearsal is one run of a procedure.
type rehearsal struct {
	t           *testing.T
	guide       guide
	commands    []string // of the procedure's sections
	interrupted bool
	lab         *testNetwork
	dir         string // the operator's working directory
	authority   *certstest.Authority
	ledger      *ledger
	// assignment replaces the usual replicas of the counted topic, if it is set.
	assignment string

	// first is the site that every run has, and second the one that some add.
	first, second *site
	// site is the one that commands address and the final checks examine, and host the node on which the operator is.
	site *site
	host *node
	// running is the last command that was left running.
	running *typedCommand
	// variables has the page's assignments so far, which each later shell repeats.
	variables string
	// examples has pairs of a page's example value and its replacement.
	examples []string
}

func (p procedure) rehearse(t *testing.T, g guide, interrupted bool) {
	t.Parallel()
	r := &rehearsal{
		t: t, guide: g, commands: g.commandsOf(p.sections), interrupted: interrupted,
		lab: newTestNetwork(t, 0), dir: t.TempDir(), authority: certstest.New(t, "authority"), ledger: newLedger(t),
	}
	assert.NoError(t, os.Mkdir(r.path("bin"), 0o700))
	assert.NoError(t, os.Symlink(gregor, r.path("bin/gregor")))
	r.write("ca.pem", r.authority.PEM)
	r.first = r.newSite("old", 0)
	r.site, r.host = r.first, r.first.node(1)

	if p.prepare != nil {
		p.prepare(r)
	}
	if !p.stopped {
		r.site.start()
		r.beginOrders()
	}

	for _, s := range p.steps {
		switch {
		case s.onlyInterrupted && !interrupted:
		case s.action != nil:
			s.action(r)
		default:
			r.follow(s)
		}
	}
	r.checkSettled()
}

// beginOrders creates the topic of the counted records, and returns when some are acknowledged.
func (r *rehearsal) beginOrders() {
	r.createTopic(countedTopic, cmp.Or(r.assignment, "1:2:3,2:3:1,3:1:2,1:3:2"))
	r.ledger.resume(r.site)
}

func (r *rehearsal) checkSettled() {
	r.ledger.resume(r.site)
	r.until("gregor cluster status --check", "")
	r.until("gregor kafka-reassign-partitions --bootstrap-server node1:9092 --list", "No partition reassignments")
	r.awaitNoSetting("throttled", "gregor.broker.drain")
	if got, want := len(r.site.quorum().CurrentVoters), r.site.controllers; got != want {
		r.t.Errorf("the quorum has %d voters, want %d", got, want)
	}

	r.ledger.pause()
	assert.NoError(r.t, r.ledger.compare(r.site))
	r.t.Logf("all %d acknowledged records are there", r.ledger.count())
}

// awaitNoSetting waits until no topic and no running broker has a dynamic setting whose name contains one of the words.
func (r *rehearsal) awaitNoSetting(words ...string) {
	r.t.Helper()
	r.await("settings are left behind", func() error {
		const describe = "gregor kafka-configs --bootstrap-server node1:9092 --describe --entity-type "
		out, err := r.try(describe+"topics; "+describe+"brokers", "")
		if err == nil && slices.ContainsFunc(words, func(word string) bool { return strings.Contains(out, word) }) {
			return fmt.Errorf("want none of %q in:\n%s", words, out)
		}
		return err
	})
}

var assignment = regexp.MustCompile(`^\w+="[^"]*"$`)

// follow runs a command of the page.
func (r *rehearsal) follow(s step) {
	r.t.Helper()
	line, err := findCommand(r.commands, s.command)
	assert.NoError(r.t, err)
	r.t.Logf("%s $ %s", time.Now().Format(time.TimeOnly), line)
	if r.controlService(line) {
		return
	}
	if assignment.MatchString(line) {
		r.variables += line + "\n"
		return
	}
	if s.runsOn {
		r.running = r.launch(line, s.input)
		return
	}

	attempt := func() error { return r.launch(line, s.input).expect(s.status, s.output) }
	if r.interrupted && s.during != nil {
		c := r.launch(line, s.input)
		switch s.during(r, c) {
		case mustSucceed:
			assert.NoError(r.t, c.expect(s.status, s.output))
			return
		case isDone:
			return
		case isRepeated:
		}
	}

	if s.repeats {
		r.await(line, attempt)
	} else {
		assert.NoError(r.t, attempt())
	}
}

// controlService stands in for systemd and for a terminal of the server's own. It returns false for other commands.
func (r *rehearsal) controlService(line string) bool {
	switch line {
	case "systemctl stop gregor":
		r.host.stop()
	case "systemctl restart gregor":
		r.host.stop()
		r.site.boot(r.host)
	case "systemctl start gregor", "gregor " + strings.Join(serverArguments, " "):
		r.site.boot(r.host)
	default:
		return false
	}
	return true
}

// localize replaces the addresses, paths and examples of a page, and gives Kafka's tools the login that the others have as a profile.
func (r *rehearsal) localize(line string) string {
	login := "--bootstrap-server " + r.site.bootstrap() + " --command-config " + r.site.profile()
	return strings.NewReplacer(slices.Concat(r.examples, []string{
		"--bootstrap-server node1:9092", login, "--bootstrap-server localhost:9092", login,
		"--brokers node1:9092", "--client-config " + r.site.profile(), "/var/lib", r.host.dir,
	})...).Replace(line)
}

// typedCommand is a line in a shell of its own.
type typedCommand struct {
	*process.Process
	line   string
	output process.Output
}

func (r *rehearsal) launch(line, input string) *typedCommand {
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", r.localize(r.variables+line))
	cmd.Dir, cmd.Stdin = r.dir, strings.NewReader(input)
	cmd.Env = append(os.Environ(), "PATH="+r.path("bin")+":"+os.Getenv("PATH"), "KAFKA_PROFILE_DIR="+r.dir, "KAFKA_PROFILE="+r.site.name)
	return startTyped(r.t, cmd, line)
}

// startTyped starts a process group, which ends with the test.
func startTyped(t *testing.T, cmd *exec.Cmd, line string) *typedCommand {
	c := &typedCommand{line: line}
	cmd.Stdout, cmd.Stderr = &c.output, &c.output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	c.Process = assert.Must(process.Start(cmd))
	t.Cleanup(c.killGroup)
	return c
}

func (c *typedCommand) killGroup() {
	if !c.Ended() {
		_ = syscall.Kill(-c.Pid(), syscall.SIGKILL) // It may have ended just now.
	}
	_ = c.Wait()
}

// expect waits for the end of the command.
func (c *typedCommand) expect(status int, output string) error {
	limit := time.AfterFunc(await.Limit, c.killGroup)
	defer limit.Stop()
	_ = c.Wait() // The status tells the same.
	if c.Status() != status || !strings.Contains(c.output.String(), output) {
		return fmt.Errorf("%s: status %d, want %d and the output %q, in:\n%s", c.line, c.Status(), status, output, &c.output)
	}
	return nil
}

// try runs a command of the test's own, and returns its output.
func (r *rehearsal) try(line, output string) (string, error) {
	c := r.launch(line, "")
	err := c.expect(0, output)
	return c.output.String(), err
}

func (r *rehearsal) must(line string) string {
	r.t.Helper()
	out, err := r.try(line, "")
	assert.NoError(r.t, err)
	return out
}

// until repeats a command of the test's own until it succeeds with the output.
func (r *rehearsal) until(line, output string) {
	r.t.Helper()
	r.await(line, func() error {
		_, err := r.try(line, output)
		return err
	})
}

// await pauses between attempts, because most of them start a process.
func (r *rehearsal) await(what string, attempt func() error) {
	r.t.Helper()
	err := await.Success(await.Limit, func() error {
		err := attempt()
		if err != nil {
			time.Sleep(time.Second)
		}
		return err
	})
	if err != nil {
		r.t.Fatalf("%s: %v", what, err)
	}
}

func (r *rehearsal) createTopic(name, assignment string, settings ...string) {
	r.t.Helper()
	line := "gregor kafka-topics --bootstrap-server node1:9092 --create --if-not-exists --topic " + name + " --replica-assignment " + assignment
	for _, s := range settings {
		line += " --config " + s
	}
	r.until(line, "")
	r.site.awaitInSync(name)
}

func (r *rehearsal) path(name string) string { return filepath.Join(r.dir, name) }

func (r *rehearsal) write(name string, lines ...string) { writeLines(r.t, r.path(name), lines...) }

func writeLines(t testing.TB, path string, lines ...string) {
	t.Helper()
	assert.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	assert.NoError(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
}

// replace has later commands use a value in place of a page's example.
func (r *rehearsal) replace(example, value string) {
	r.examples = append([]string{example, value}, r.examples...)
}

// onNode is the step of going to a node of the site.
func onNode(id int) step { return acted(func(r *rehearsal) { r.host = r.site.node(id) }) }

// crashOf is the interruption by kill -9 and a new start of a node.
func crashOf(id int) step { return halfway(func(r *rehearsal) { r.site.crash(id) }) }

func endRunningCommand(r *rehearsal) {
	assert.NoError(r.t, r.running.Signal(syscall.SIGTERM))
	assert.NoError(r.t, r.running.expect(128+int(syscall.SIGTERM), ""))
}

// checked is a step that waits for a command of the test's own.
func checked(line, output string) step { return acted(func(r *rehearsal) { r.until(line, output) }) }

// awaitOutput waits until a running command has printed a text.
func (r *rehearsal) awaitOutput(c *typedCommand, text string) {
	r.t.Helper()
	await.Until(r.t, fmt.Sprintf("%s prints %q", c.line, text), func() (bool, string) {
		return c.Ended() || strings.Contains(c.output.String(), text), c.output.String()
	})
	if c.Ended() {
		r.t.Fatalf("%s has ended, want it to wait and print %q:\n%s", c.line, text, &c.output)
	}
}
