// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"gregor/internal/base/textfile"
	"gregor/internal/cli/application"
	"gregor/internal/cli/crashtest/verdict"
)

// keeperFlag makes the command call application.Keep.
const keeperFlag = "keep-processes"

// launch starts a command with the addresses of the run's broker and with a folder, in its variables and in place of the placeholders.
// --reset needs a folder too, or `rm -r $STATE_DIR/*` would work on the root of the file system.
func (r *run) launch(args []string, folder string, out io.Writer, patience time.Duration) (*application.Process, error) {
	state := filepath.Join(r.stateDir, folder)
	if err := os.MkdirAll(state, 0o700); err != nil {
		return nil, err
	}

	c := application.Command{Brokers: r.cluster.Addrs()[0], RegistryURL: r.cluster.Nodes()[0].URL("registry"), Out: out, Err: r.log}
	placeholders := strings.NewReplacer("{brokers}", c.Brokers, "{registry}", c.RegistryURL, "{state}", state)
	for _, arg := range args {
		c.Args = append(c.Args, placeholders.Replace(arg))
	}
	return c.Start([]string{"crash-test", "--" + keeperFlag, "--"}, patience, "STATE_DIR="+state)
}

// start starts one more instance. An instance that replaces another finds that one's folder, as it would find its disk.
func (r *run) start() {
	if r.ctx.Err() != nil {
		return
	}
	p, err := r.launch(r.args, strconv.Itoa(len(r.instances)+1), r.log, grace)
	if err != nil {
		r.cancel(fmt.Errorf("the application cannot be started: %w", err))
		return
	}
	r.instances = append(r.instances, p)
}

func hasEnded(p *application.Process) bool { return isClosed(p.Ended()) }

func (r *run) hasExited() bool { return slices.ContainsFunc(r.instances, hasEnded) }

func (r *run) haveAllEnded() bool {
	return !slices.ContainsFunc(r.instances, func(p *application.Process) bool { return !hasEnded(p) })
}

// exitStatus returns the status of the first instance that has ended. One must have.
func (r *run) exitStatus() int {
	return r.instances[slices.IndexFunc(r.instances, hasEnded)].Status()
}

// killInstances returns when all their processes have ended.
func (r *run) killInstances() {
	var killing sync.WaitGroup
	for _, p := range r.instances {
		killing.Go(p.Kill)
	}
	killing.Wait()
	r.instances = nil
}

// errSurvived is the failure of a run whose application is not among the processes of its command.
var errSurvived = errors.New("the application's connections stayed open after its command had been ended, so one of its " +
	"processes is still running. Start the application itself, and not through Docker, Gradle's daemon or another service")

// end kills what is left of the instances, and waits for the requests that they have left at the broker. Their connections must end
// within the limit, or the application has had the chance to finish its work.
func (r *run) end(how string, limit time.Duration) {
	r.killInstances()
	isGone := func() bool { return !r.cluster.IsConnected() }
	hasGone := r.await(limit, isGone)
	r.note(verdict.Event{Action: how, EndsInstance: true})
	r.release()
	if !hasGone && runtime.GOOS != "linux" { // There, the broker sees the end of a connection only after its requests.
		hasGone = r.await(grace, isGone)
	}
	if !hasGone && r.ctx.Err() == nil {
		r.hasSurvivor.Store(true)
		r.cancel(errSurvived)
	}
	r.await(r.patience, func() bool { return r.seen().inFlight == 0 })
}

// closingTime is for the system to close the connections of a process that has ended.
const closingTime = 300 * time.Millisecond

// grace is the time between SIGTERM and SIGKILL, as in Kubernetes.
const grace = 30 * time.Second

// terminate sends SIGTERM, and tells whether the instances have ended within the limit. A request that is held back goes on
// only when the shutdown has had time to begin.
func (r *run) terminate(limit time.Duration) bool {
	for _, p := range r.instances {
		p.Signal(syscall.SIGTERM)
	}
	r.await(r.waits.reaction, r.haveAllEnded)
	r.release()
	return r.await(limit-r.waits.reaction, r.haveAllEnded)
}

// stop ends all instances cleanly.
func (r *run) stop(how string) {
	r.terminate(grace)
	r.end(how, r.waits.longSilence+closingTime)
}

// supervise starts the application again if it has ended. It first removes the members and aborts the transactions that the dead
// have left, which would only cost their timeouts. The broker cannot tell whose these are, so an instance that is left stops too.
func (r *run) supervise() {
	if r.hasExited() {
		r.exits++
		r.stop(fmt.Sprintf("The application exited with status %d.", r.exitStatus()))
		r.await(r.waits.reaction/2, func() bool { return false }) // An application that exits at once must not take the processor.
	}
	if len(r.instances) > 0 {
		return
	}

	defer r.addBrokerTime(time.Now())
	r.expelMembers()
	r.check(r.cluster.AbortTransactions(r.ctx))
	r.observer.expectResumption(false)
	r.tell("The application was started again.")
	r.start()
}

func (r *run) expelMembers() (sum int) {
	for _, id := range r.seen().groupIDs() {
		p, err := r.cluster.Progress(r.ctx, []string{id})
		r.check(err)
		if p.Members > 0 {
			n, err := r.cluster.Expel(r.ctx, id)
			r.check(err)
			sum += n
		}
	}
	return sum
}

// maxResultBytes limits what --result may print.
const maxResultBytes = 64 << 20

// shell runs the command line of a flag, and returns the lines that it prints.
func (r *run) shell(flag, line string) ([]verdict.Record, error) {
	args := []string{"sh", "-c", line}
	if runtime.GOOS == "windows" {
		args = []string{"cmd", "/C", line}
	}
	out := &limitedBuffer{}
	p, err := r.launch(args, "shell", out, time.Second) // The first instance's folder would lack the output of a second.
	if err != nil {
		return nil, fmt.Errorf("the command of %s cannot be started: %w", flag, err)
	}

	isInTime := r.await(r.timeout, func() bool { return hasEnded(p) })
	if isInTime {
		r.keepLeftovers(p)
	} else {
		p.Kill()
	}
	switch status := p.Status(); {
	case !isInTime:
		return nil, fmt.Errorf("the command of %s did not end within %s", flag, r.timeout)
	case out.text.Len() > maxResultBytes:
		return nil, fmt.Errorf("the command of %s printed more than %d MiB", flag, maxResultBytes>>20)
	case status != 0:
		return nil, fmt.Errorf("the command of %s ended with status %d", flag, status)
	}

	text, err := textfile.Decode(out.text.Bytes())
	if err != nil {
		text = out.text.Bytes() // Lines of any bytes can be compared.
	}
	var lines []verdict.Record
	for _, line := range strings.FieldsFunc(string(text), func(c rune) bool { return c == '\n' || c == '\r' }) {
		lines = append(lines, verdict.Record{Value: line})
	}
	return lines, nil
}

// keepLeftovers lets the processes that a shell command has left run until the test ends. --reset may have started a database.
func (t *test) keepLeftovers(p *application.Process) {
	t.shells = append(t.shells, p) // With such a command, the runs take turns.
}

func (t *test) killLeftovers() {
	for _, p := range t.shells {
		p.Kill()
	}
}

// limitedBuffer fails after maxResultBytes, which closes the command's output.
type limitedBuffer struct{ text bytes.Buffer }

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if b.text.Len() > maxResultBytes {
		return 0, io.ErrShortWrite
	}
	return b.text.Write(p)
}
