// SPDX-License-Identifier: Apache-2.0

package discovery

import (
	"encoding/binary"
	"errors"
	"math"
	"strconv"
	"strings"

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
	// Founding is meta.Image.Created of the node's metadata; 0: it has none yet.
	Founding int64
	// Kafka is set in the answers of a node that has Kafka's metadata, until the node belongs to a cluster.
	Kafka *KafkaLog
}

// IsOfAnotherFounding tells whether two nodes have different histories under one cluster id.
func (g Handshake) IsOfAnotherFounding(own Handshake) bool {
	return g.Cluster == own.Cluster && g.Founding != 0 && own.Founding != 0 && g.Founding != own.Founding
}

// foundingPrefix begins the text of a request, which has the founding in the place of a refusal.
const foundingPrefix = "founding="

var errMalformedHandshake = errors.New("discovery: malformed handshake")

const maxText = 1 << 10

// Append encodes a request.
func (g Handshake) Append(b []byte) []byte {
	g.Refusal = foundingPrefix + strconv.FormatInt(g.Founding, 10)
	return g.appendFields(append(b, 0))
}

// AppendAnswer encodes an answer.
func (g Handshake) AppendAnswer(b []byte) []byte {
	if g.Kafka == nil {
		return binary.AppendVarint(g.appendFields(append(b, 1)), g.Founding)
	}
	b = binary.AppendVarint(g.appendFields(append(b, 2)), g.Founding)
	return fields.AppendInt64(fields.AppendInt32(b, g.Kafka.Epoch), g.Kafka.End)
}

func (g Handshake) appendFields(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(uint32(g.Node)))
	b = append(append(b, g.Directory[:]...), g.Incarnation[:]...)
	b = fields.AppendBytes(b, g.Cluster)
	founded := byte(0)
	if g.Bootstrapped {
		founded = 1
	}
	b = quorum.AppendVoters(quorum.AppendVoters(append(b, founded), g.BootstrapVoters), g.CurrentVoters)
	return fields.AppendBytes(b, g.Refusal[:min(len(g.Refusal), maxText)])
}

// Decode is the inverse of Append and AppendAnswer.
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
	if format >= 1 {
		g.Founding = r.Varint()
	}
	if format == 2 {
		g.Kafka = &KafkaLog{Epoch: r.Int32(), End: r.Int64()}
	}
	if !r.Whole() || format > 2 || founded > 1 {
		return Handshake{}, errMalformedHandshake
	}

	if number, found := strings.CutPrefix(g.Refusal, foundingPrefix); found && format == 0 {
		if g.Founding, err = strconv.ParseInt(number, 10, 64); err != nil {
			return Handshake{}, errMalformedHandshake
		}
		g.Refusal = ""
	}
	return g, nil
}
