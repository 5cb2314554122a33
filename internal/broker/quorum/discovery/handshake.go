// SPDX-License-Identifier: Apache-2.0

package discovery

import (
	"encoding/binary"
	"errors"
	"math"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/protocol/fields"
)

// Handshake is what a node sends to another, and the answer.
type Handshake struct {
	Node      int32
	Directory meta.UUID
	// Incarnation is the id of the process. If two processes have the same Directory, one of
	// them has a copy of the other's disk.
	Incarnation     meta.UUID
	Cluster         string         // "": none yet
	Bootstrapped    bool           // the node belongs to a cluster that was created
	BootstrapVoters []quorum.Voter // the initial voters
	CurrentVoters   []quorum.Voter // as far as the node knows
	Refusal         string         // in an answer: why the two nodes cannot be in one cluster
}

var errMalformedHandshake = errors.New("discovery: malformed handshake")

const maxText = 1 << 10

// Append encodes the handshake.
func (g Handshake) Append(b []byte) []byte {
	b = binary.AppendUvarint(append(b, 0), uint64(uint32(g.Node)))
	b = append(append(b, g.Directory[:]...), g.Incarnation[:]...)
	b = fields.AppendBytes(b, g.Cluster)
	founded := byte(0)
	if g.Bootstrapped {
		founded = 1
	}
	b = quorum.AppendVoters(quorum.AppendVoters(append(b, founded), g.BootstrapVoters), g.CurrentVoters)
	return fields.AppendBytes(b, g.Refusal[:min(len(g.Refusal), maxText)])
}

// Decode is the inverse of Append.
func Decode(b []byte) (g Handshake, err error) {
	r := fields.Reader{B: b}
	format := r.Byte()
	g.Node = int32(r.UvarintUpTo(math.MaxInt32))
	g.Directory = r.UUID()
	g.Incarnation = r.UUID()
	g.Cluster = string(r.BytesUpTo(maxText))
	founded := r.Byte()
	g.Bootstrapped = founded == 1
	g.BootstrapVoters, g.CurrentVoters = quorum.ReadVoters(&r), quorum.ReadVoters(&r)
	g.Refusal = string(r.BytesUpTo(maxText))
	if !r.Whole() || format != 0 || founded > 1 {
		return Handshake{}, errMalformedHandshake
	}
	return g, nil
}
