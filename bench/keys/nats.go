// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/nats-io/nats.go"

	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
)

// jetStream is one stream in files, with a subject for each entity.
type jetStream struct {
	server
	t      *trial
	conn   *nats.Conn
	stream nats.JetStreamContext
}

// startJetStream loads the events without syncs, and restarts the server so that it syncs each append.
func (t *trial) startJetStream(order []int) *jetStream {
	j := &jetStream{t: t}
	dir := t.newDir()
	loading := j.launch(dir, "2m")
	_, err := j.stream.AddStream(&nats.StreamConfig{Name: "events", Subjects: []string{"events.*"}, AllowDirect: true})
	t.must(err)
	for i, entity := range order {
		if i%1000 < 999 {
			t.must(j.conn.Publish(subjectOf(entity), eventValue))
			continue
		}
		ack, err := j.stream.Publish(subjectOf(entity), eventValue)
		t.must(err)
		t.must(checkCount(int(ack.Sequence), i+1, nil))
	}
	j.conn.Close()
	t.must(loading.Stop(time.Minute))

	j.launch(dir, "always")
	fmt.Println("NATS", j.conn.ConnectedServerVersion())
	return j
}

func (j *jetStream) launch(dir, syncInterval string) *process.Process {
	t := j.t
	addr, file := t.freeAddr(), filepath.Join(dir, "nats.conf")
	t.must(os.WriteFile(file, fmt.Appendf(nil, "listen: %q\njetstream { store_dir: %q, sync_interval: %q }\n", addr, dir, syncInterval), 0o600))
	running, err := process.StartWithLog(exec.Command(t.nats, "-c", file), filepath.Join(dir, "log"))
	t.must(err)
	t.atEnd(running.Kill)
	j.pids = []int{running.Pid()}

	t.must(await.Listener(time.Minute, addr))
	j.conn, err = nats.Connect(addr, nats.Timeout(time.Minute))
	t.must(err)
	t.atEnd(j.conn.Close)
	j.stream, err = j.conn.JetStream(nats.MaxWait(time.Minute))
	t.must(err)
	return running
}

func subjectOf(entity int) string { return "events." + keyOf(entity) }

// reader uses a batched direct get, which needs one request and no consumer. A message with a status ends the batch.
func (j *jetStream) reader(next func() int) func() error {
	inbox, err := j.conn.SubscribeSync(nats.NewInbox())
	j.t.must(err)
	return func() error {
		request := fmt.Appendf(nil, `{"seq":1,"next_by_subj":%q,"batch":1000}`, subjectOf(next()))
		if err := j.conn.PublishRequest("$JS.API.DIRECT.GET.events", inbox.Subject, request); err != nil {
			return err
		}
		for events := 0; ; events++ {
			message, err := inbox.NextMsg(time.Minute)
			if err != nil || message.Header.Get("Status") != "" {
				return checkCount(events, eventsPerEntity, err)
			}
		}
	}
}

// appendAfter converts positions to JetStream's sequence numbers, which begin at 1.
func (j *jetStream) appendAfter(entity int, last int64) (int64, error) {
	ack, err := j.stream.Publish(subjectOf(entity), eventValue, nats.ExpectLastSequencePerSubject(uint64(last+1)))
	if refusal, ok := errors.AsType[*nats.APIError](err); ok && refusal.ErrorCode == nats.JSErrCodeStreamWrongLastSequence {
		return 0, errConflict
	}
	if err != nil {
		return 0, err
	}
	return int64(ack.Sequence) - 1, nil
}
