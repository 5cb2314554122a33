// SPDX-License-Identifier: Apache-2.0

package store

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync/atomic"

	"gregor/internal/client/groupmember"
)

// identity is a member's metadata in the group protocol of Confluent's registry.
type identity struct {
	Version  int    `json:"version"`
	Host     string `json:"host"`
	Port     int    `json:"port"`
	Scheme   string `json:"scheme"`
	Eligible bool   `json:"master_eligibility"`
}

func (i identity) url() string {
	return cmp.Or(i.Scheme, "http") + "://" + net.JoinHostPort(i.Host, strconv.Itoa(i.Port))
}

// assignment is the same for all members.
type assignment struct {
	Version  int       `json:"version"`
	Error    int       `json:"error"`
	Writer   *string   `json:"master"` // a member id
	Identity *identity `json:"master_identity"`
}

// term is the result of one election.
type term struct {
	elected bool   // this instance writes
	writer  string // the URL of another instance that does
}

// election implements groupmember.Handler.
type election struct {
	self identity
	log  *slog.Logger
	term atomic.Pointer[term] // nil: not a member
}

func (e *election) Protocols(context.Context) ([]groupmember.Protocol, error) {
	e.term.Store(nil)
	metadata, err := json.Marshal(e.self)
	return []groupmember.Protocol{{Name: "v0", Metadata: metadata}}, err
}

// Assign elects the eligible member with the lowest URL, as Karapace does by default.
func (e *election) Assign(_ context.Context, _ groupmember.Generation, peers []groupmember.Peer) (map[string][]byte, error) {
	a := assignment{Version: 1}
	for _, peer := range peers {
		var i identity
		if json.Unmarshal(peer.Metadata, &i) == nil && i.Eligible && (a.Identity == nil || i.url() < a.Identity.url()) {
			a.Writer, a.Identity = &peer.ID, &i
		}
	}
	encoded, err := json.Marshal(a)
	assignments := map[string][]byte{}
	for _, peer := range peers {
		assignments[peer.ID] = encoded
	}
	return assignments, err
}

func (e *election) Assigned(_ context.Context, g groupmember.Generation, encoded []byte) error {
	var a assignment
	if err := json.Unmarshal(encoded, &a); err != nil {
		return fmt.Errorf("invalid assignment: %w", err)
	}
	var t term
	switch {
	case a.Error != 0:
		return fmt.Errorf("the group's leader reports error %d; two registries may advertise the same URL", a.Error)
	case a.Writer == nil || a.Identity == nil || !a.Identity.Eligible:
		e.log.Warn("no registry is eligible to write")
	default:
		t = term{elected: *a.Writer == g.MemberID, writer: a.Identity.url()}
		e.log.Info("the registry's writer is elected", "writer", t.writer, "self", t.elected)
	}
	e.term.Store(&t)
	return nil
}

func (e *election) Lost(error) { e.term.Store(nil) }
