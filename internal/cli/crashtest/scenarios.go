// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testbroker"
)

// scenario is one fault. Its play begins when the application has committed the first part of the input. It sends the second part,
// and returns when the fault has hit. The run then ends all faults, replaces an ended instance, and sends the third part.
type scenario struct {
	name  string
	play  func(*run)
	needs []need
	// remedy is the usual remedy for a loss.
	remedy string
}

const (
	commitAfterWrite = "Turn off automatic commits, and commit only after the broker has acknowledged the output."
	splitRemedy      = "Commit only after every write has succeeded. If only this scenario fails in Java, upgrade the client (KAFKA-19479)."
	checkWrites      = "Check the result of every write. After a failure, exit without committing, or send the record to a dead-letter topic."
	commitLast       = "Commit an offset only when the record's output is stored: turn off automatic commits, and commit last."
	retryWrites      = "Let the producer retry with acks=all and idempotence, and do not commit after a write has failed."
	finishFirst      = "Finish and store the records in progress before the commit that comes with a shutdown or a rebalance."

	stuckRemedy    = "Exit when the consumer or the producer fails for good, so that a supervisor restarts the application."
	repeatedRemedy = "Write the output and the offsets in one transaction, or make a repeated write change nothing."
)

var scenarios = []scenario{
	{"short-outage", (*run).shortOutage, []need{outputTopic}, retryWrites},
	{"killed-in-outage", (*run).killInOutage, []need{outputTopic}, commitAfterWrite},
	{"stopped-in-outage", (*run).stopInOutage, []need{outputTopic, stopSignal}, commitAfterWrite},
	{"write-refused", (*run).refuseWrite, []need{outputTopic}, checkWrites},
	{"split-then-killed", (*run).splitThenKill, []need{outputTopic, batches}, splitRemedy},
	{"response-lost", (*run).loseResponse, []need{outputTopic}, retryWrites},
	{"killed-before-commit", (*run).killBeforeCommit, nil, "Record that an input was handled only together with its output."},
	{"killed-after-commit", (*run).killAfterCommit, nil, commitLast},
	{"expelled", (*run).expel, []need{membership}, finishFirst},
	{"stopped-while-busy", (*run).stopWhileBusy, []need{stopSignal}, finishFirst},
	{"second-instance", (*run).addInstance, []need{membership, twoCopies}, finishFirst},
	{"broker-restart", (*run).restartBroker, nil, retryWrites},
}

// need returns why a scenario cannot apply to an application, or "".
type need func(*habits) string

func unless(isMet bool, reason string) string {
	if isMet {
		return ""
	}
	return reason
}

func outputTopic(h *habits) string {
	return unless(len(h.topics) > 0, "the application writes no topic")
}
func batches(h *habits) string {
	return unless(h.hasBatches, "the application writes one record at a time")
}
func membership(h *habits) string { return unless(h.joins, "the application joins no group") }
func twoCopies(h *habits) string {
	return unless(!h.runsAlone, errRunsAlone.Error())
}
func stopSignal(*habits) string {
	return unless(runtime.GOOS != "windows", "Windows has no signal that stops a program cleanly")
}

// failWrites makes the next writes to each of the topics fail.
func (r *run) failWrites(topics []string, fault testbroker.Fault) (hasHit func() bool) {
	var injected []*testbroker.Injected
	for _, topic := range topics {
		fault.Request, fault.Topic = kmsg.Produce, topic
		injected = append(injected, r.cluster.Faults().Add(fault))
	}
	return func() bool {
		return slices.ContainsFunc(injected, func(f *testbroker.Injected) bool { return f.Hits().Count > 0 })
	}
}

var noReplicas = testbroker.Fault{Err: kerr.NotEnoughReplicas, Times: testbroker.Always}

// hitWrite sends the second part, and returns when the fault has hit a write of its output.
func (r *run) hitWrite(fault testbroker.Fault) {
	hasHit := r.failWrites(r.habits.topics, fault)
	r.send(during)
	r.awaitFault("write", hasHit)
}

// outage is a time within which the application would have committed.
func (r *run) outage() time.Duration { return r.pace*3/2 + r.waits.shortSilence }

// sitOut lets an outage last until the application has committed the input, or would have done so without the outage.
func (r *run) sitOut() {
	r.await(r.outage(), func() bool { return r.hasExited() || r.hasCaughtUp() })
}

func (r *run) shortOutage() {
	r.hitWrite(noReplicas)
	r.await(r.waits.reaction, r.hasExited)
	r.tell("The outage ended.")
}

func (r *run) killInOutage() {
	r.hitWrite(noReplicas)
	r.sitOut()
	r.kill()
}

func (r *run) stopInOutage() {
	r.hitWrite(noReplicas)
	r.sitOut()
	r.askToStop(r.waits.outageGrace)
}

// refuseWrite finds an application that commits although a write has failed. Further input can make such an application exit before
// its commit, which hides the loss. So the write waits until the application has taken the second part, and the third part waits for
// the commit.
func (r *run) refuseWrite() {
	r.holdAt(beforeServing, "write", r.writesOutput)
	r.await(r.waits.shortSilence, r.hasExited)
	hasHit := r.failWrites(r.habits.topics, testbroker.Fault{Err: kerr.TopicAuthorizationFailed, Times: 1})
	r.observer.releaseTraps()
	r.awaitFault("write", hasHit)

	r.cluster.Faults().Clear()
	r.sitOut()
	r.glancesAtExit = true
}

func (r *run) loseResponse() { r.hitWrite(testbroker.Fault{Effect: testbroker.LoseResponse, Times: 1}) }

func (r *run) writesOutput(call testbroker.Call) bool {
	isOutput := func(e testbroker.Entry) bool { return slices.Contains(r.habits.topics, e.Topic) }
	return call.Purpose == testbroker.Write && slices.ContainsFunc(call.Entries, isOutput)
}

// commitsInput matches a commit of new input that has not failed.
func (r *run) commitsInput(call testbroker.Call) bool {
	advances := func(e testbroker.Entry) bool { return e.Err == nil && r.observer.advancesLocked(e) }
	return call.Purpose == testbroker.Commit && slices.ContainsFunc(call.Entries, advances)
}

// holdAt sends the second part, and returns while a request that matches is held back.
func (r *run) holdAt(at moment, what string, matches func(testbroker.Call) bool) {
	t := r.observer.setTrap(at, matches)
	r.send(during)
	r.awaitFault(what, t.hasSprung.Load)
}

func (r *run) killBeforeCommit() {
	r.holdAt(insteadOfServing, "commit", r.commitsInput)
	r.tell("The application sent a commit, which did not reach the broker.")
	r.kill()
}

func (r *run) killAfterCommit() {
	r.holdAt(beforeResponding, "commit", r.commitsInput)
	r.kill()
}

// isBusy returns what matches the first sign of work on the second part. Without an output topic, the earliest sign is a fetch from
// behind new records.
func (r *run) isBusy() func(testbroker.Call) bool {
	ends := maps.Clone(r.ends)
	isBehindNew := func(e testbroker.Entry) bool {
		return slices.Contains(r.observer.inputs, e.Topic) && e.Offset > ends[e.Part]
	}
	return func(call testbroker.Call) bool {
		isEarliestSign := len(r.habits.topics) == 0 && call.Purpose == testbroker.Read && slices.ContainsFunc(call.Entries, isBehindNew)
		return isEarliestSign || r.writesOutput(call) || r.commitsInput(call)
	}
}

func (r *run) holdWhileBusy() { r.holdAt(beforeServing, "write or commit", r.isBusy()) }

func (r *run) expel() {
	r.holdWhileBusy()
	if r.expelMembers() == 0 {
		r.cancel(errors.New("the group had no member to expel"))
	}
	r.tell("The application was expelled from its group while it was busy.")
}

func (r *run) stopWhileBusy() {
	r.holdWhileBusy()
	r.askToStop(grace)
}

// errRunsAlone is the failure of a run whose second instance has ended before it was a member.
var errRunsAlone = errors.New("two copies of the application cannot run at once")

// addInstance keeps the new member waiting until the first instance is busy, because an application can take long to start.
func (r *run) addInstance() {
	members := r.progress().Members
	joining := r.observer.setTrap(beforeServing, func(call testbroker.Call) bool { return call.Purpose == testbroker.Join })
	r.start()
	if r.ctx.Err() != nil {
		return
	}
	r.tell("A second instance was started.")
	second := r.instances[len(r.instances)-1]
	if !r.await(r.patience, func() bool { return joining.hasSprung.Load() || hasEnded(second) }) {
		r.cancel(errors.New("the second instance did not join the group; it may need a port or a folder of its own"))
	}

	busy := r.observer.setTrap(beforeServing, r.isBusy())
	r.send(during)
	r.awaitFault("write or commit", func() bool { return busy.hasSprung.Load() || r.hasExited() })
	r.tell("The second instance joined the group.")
	joining.release()
	r.await(r.waits.heartbeat, r.hasExited)
	busy.release()

	// One instance can end the other, for example if both have the same transactional id.
	hasGrown := false
	hasSettled := func() bool {
		p := r.progress()
		hasGrown = hasGrown || p.Members > members
		return r.hasExited() || (p.Members > members && !p.IsRebalancing)
	}
	if !r.await(r.patience, hasSettled) {
		r.cancel(fmt.Errorf("the group did not settle with a second member within %s", r.patience.Round(time.Second)))
	}
	if hasEnded(second) && !hasGrown {
		r.cancel(errRunsAlone)
	}
}

func (r *run) restartBroker() {
	r.holdWhileBusy()
	r.tell("The broker was killed while the application was busy, and started again.")
	node := r.cluster.Nodes()[0]
	node.Kill()
	r.observer.releaseTraps()
	r.check(node.Start(r.ctx))
}

func (r *run) kill() {
	if r.ctx.Err() == nil && !r.hasExited() {
		r.signal(syscall.SIGKILL)
		r.ended("The application was killed.")
	}
}

func (r *run) askToStop(limit time.Duration) {
	if r.ctx.Err() != nil || r.hasExited() {
		return
	}
	r.tell("The application was asked to stop with SIGTERM.")
	if r.terminate(limit) {
		r.ended("The application stopped.")
	} else {
		r.ended(fmt.Sprintf("The application had not stopped after %s, and was killed.", limit))
	}
}
