// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gregor/internal/base/procgroup"
	"gregor/internal/base/textfile"
	"gregor/internal/cli/application"
	"gregor/internal/cli/crashtest/verdict"
)

// launch starts a command with the addresses of the run's broker and with a folder, in its variables and in place of the placeholders.
// --reset needs a folder too, or `rm -r $STATE_DIR/*` would work on the root of the file system.
func (r *run) launch(args []string, folder string, out io.Writer, patience time.Duration) (*procgroup.Process, error) {
	state := filepath.Join(r.stateDir, folder)
	if err := os.MkdirAll(state, 0o700); err != nil {
		return nil, err
	}

	c := application.Command{Brokers: r.cluster.Addrs()[0], RegistryURL: r.cluster.Nodes()[0].URL("registry"), Out: out, Err: r.log}
	placeholders := strings.NewReplacer("{brokers}", c.Brokers, "{registry}", c.RegistryURL, "{state}", state)
	for _, arg := range args {
		c.Args = append(c.Args, placeholders.Replace(arg))
	}
	return c.Start(patience, "STATE_DIR="+state)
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

func hasEnded(p *procgroup.Process) bool { return isClosed(p.Ended()) }

func (r *run) hasExited() bool { return slices.ContainsFunc(r.instances, hasEnded) }

func (r *run) haveAllEnded() bool {
	return !slices.ContainsFunc(r.instances, func(p *procgroup.Process) bool { return !hasEnded(p) })
}

// exitStatus returns the status of the first instance that has ended. One must have.
func (r *run) exitStatus() int {
	return application.Status(r.instances[slices.IndexFunc(r.instances, hasEnded)])
}

func (r *run) signal(sig os.Signal) {
	for _, p := range r.instances {
		p.Signal(sig)
	}
}

// ended waits for the instances, which have been killed or have ended, and for the requests that they have left at the broker.
func (r *run) ended(how string) {
	for _, p := range r.instances {
		<-p.Ended()
	}
	r.instances = nil
	r.note(verdict.Event{Action: how, EndsInstance: true})
	r.observer.releaseTraps()
	r.await(r.patience, func() bool { return r.seen().inFlight == 0 })
}

// grace is the time between SIGTERM and SIGKILL, as in Kubernetes.
const grace = 30 * time.Second

// terminate sends SIGTERM, and SIGKILL after the limit. It tells whether the first was enough. A request that is held back goes on
// only when the shutdown has had time to begin.
func (r *run) terminate(limit time.Duration) (hasStopped bool) {
	r.signal(syscall.SIGTERM)
	r.await(r.waits.reaction, r.haveAllEnded)
	r.observer.releaseTraps()
	hasStopped = r.await(limit-r.waits.reaction, r.haveAllEnded)
	r.signal(syscall.SIGKILL)
	return hasStopped
}

// stop ends all instances cleanly.
func (r *run) stop(how string) {
	r.terminate(grace)
	r.ended(how)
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

	r.expelMembers()
	r.check(r.cluster.AbortTransactions(r.ctx))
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
	p.Signal(syscall.SIGKILL)
	switch status := application.Status(p); {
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

// limitedBuffer fails after maxResultBytes, which closes the command's output.
type limitedBuffer struct{ text bytes.Buffer }

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if b.text.Len() > maxResultBytes {
		return 0, io.ErrShortWrite
	}
	return b.text.Write(p)
}
