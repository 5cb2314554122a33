// SPDX-License-Identifier: Apache-2.0

package task

import (
	"encoding/json"
	"errors"
	"io"
	"sync"

	"gregor/connect"
	"gregor/internal/service/connect/offsets"
	"gregor/internal/service/connect/tablesink"
)

// A worker and its child exchange lines of JSON over the child's standard input and output.
// The first line is a childStart. When its input ends, the child exits without committing.

// childProtocol changes with these messages, since the program may be upgraded under a running worker.
const childProtocol = 2

type childStart struct {
	Protocol   int
	Options    Options
	Spec       Spec
	Stats      statsSnapshot
	Letters    []letterID
	UsedTopics []string
	Debug      bool
	// MemoryLimit is that of the worker, from which the defaults follow.
	MemoryLimit int64 `json:",omitempty"`
	// Unix sockets that lead to what the worker reaches in memory.
	KafkaSocket, RegistrySocket string
}

type toChild struct {
	Paused *bool       `json:",omitempty"`
	Alive  bool        `json:",omitempty"`
	Stop   bool        `json:",omitempty"`
	Reply  *childReply `json:",omitempty"`
}

type fromChild struct {
	Status  *Status         `json:",omitempty"`
	Stats   *statsSnapshot  `json:",omitempty"`
	Topic   string          `json:",omitempty"`
	Log     json.RawMessage `json:",omitempty"`
	Request *childRequest   `json:",omitempty"`
	Exit    *childExit      `json:",omitempty"`
}

// What a child asks its worker to do.
const (
	readOffsets    = "read-offsets"
	writeOffsets   = "write-offsets"
	beforeProducer = "before-producer"
	afterProducer  = "after-producer"
	rememberTopics = "remember-topics"
	askSources     = "ask-sources"
)

type childRequest struct {
	ID        int
	Operation string
	Entries   []offsets.Entry
	Topics    []string `json:",omitempty"`
	Topic     string   `json:",omitempty"`
}

type childReply struct {
	ID      int
	Entries []offsets.Entry
	Topics  []string          `json:",omitempty"`
	Verdict tablesink.Verdict `json:",omitzero"`
	Error   string
}

type childExit struct {
	Error                        string
	Permanent, Done, Interrupted bool
	RecordFailure, Recurring     bool
	ReadAgain, TableRetry        bool
	Letters                      []letterID
}

func (e *childExit) err() error {
	switch {
	case e.Done:
		return connect.ErrDone
	case e.Interrupted:
		return errStopped
	case e.ReadAgain:
		return tablesink.ErrReadAgain
	case e.TableRetry:
		return tableRetry{errors.New(e.Error)}
	}
	err := errors.New(e.Error)
	if e.Permanent {
		err = connect.Permanent(err)
	}
	if e.Recurring {
		err = connect.Recurring(err)
	}
	if e.RecordFailure {
		err = recordFailure{err}
	}
	return err
}

// pipe writes messages from several goroutines.
type pipe struct {
	mu  sync.Mutex
	out io.Writer
}

// send ignores errors: the reader of the opposite pipe notices that the other process is gone.
func (p *pipe) send(message any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = json.NewEncoder(p.out).Encode(message)
}
