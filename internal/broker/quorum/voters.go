// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/fields"
)

// Voter is a voter of the quorum, identified by its node id and the id of the directory with
// its metadata log. Endpoints is where other controllers reach it.
type Voter struct {
	ID        int32
	Directory meta.UUID
	Endpoints []meta.Endpoint
}

// RaftID is the voter's id in Raft.
func (v Voter) RaftID() uint64 { return RaftID(v.ID, v.Directory) }

// String is the voter as Kafka's tools write one, id-directory.
func (v Voter) String() string { return fmt.Sprintf("%d-%s", v.ID, meta.FormatUUID(v.Directory)) }

// Endpoint returns the endpoint of the first of listeners that the voter has, otherwise its
// first endpoint.
func (v Voter) Endpoint(listeners ...string) (meta.Endpoint, bool) {
	for _, name := range listeners {
		for _, e := range v.Endpoints {
			if e.Listener == name {
				return e, true
			}
		}
	}
	if len(v.Endpoints) == 0 {
		return meta.Endpoint{}, false
	}
	return v.Endpoints[0], true
}

// Membership is the set of voters after the newest change that this node has applied. It is
// immutable.
type Membership struct {
	Voters []Voter // by id
	Self   bool    // this node is among them
}

// Voter finds a voter by its Raft id.
func (m *Membership) Voter(raftID uint64) (Voter, bool) {
	for _, v := range m.Voters {
		if v.RaftID() == raftID {
			return v, true
		}
	}
	return Voter{}, false
}

// ByID finds a voter by its node id; there is at most one.
func (m *Membership) ByID(id int32) (Voter, bool) {
	for _, v := range m.Voters {
		if v.ID == id {
			return v, true
		}
	}
	return Voter{}, false
}

// A voter in bytes:
//
//	id uvarint | directory 16 | endpoints uvarint, each: listener string,
//	host string, port uvarint, protocol uvarint
//
// A string is its length (uvarint) and its bytes.
func appendVoter(b []byte, v Voter) []byte {
	b = binary.AppendUvarint(b, uint64(uint32(v.ID)))
	b = append(b, v.Directory[:]...)
	b = binary.AppendUvarint(b, uint64(len(v.Endpoints)))
	for _, e := range v.Endpoints {
		b = fields.AppendBytes(fields.AppendBytes(b, e.Listener), e.Host)
		b = binary.AppendUvarint(b, uint64(e.Port))
		b = binary.AppendUvarint(b, uint64(uint16(e.Protocol)))
	}
	return b
}

// AppendVoters writes a list: its length (uvarint), then each voter.
func AppendVoters(b []byte, vs []Voter) []byte {
	b = binary.AppendUvarint(b, uint64(len(vs)))
	for _, v := range vs {
		b = appendVoter(b, v)
	}
	return b
}

const (
	maxVoters    = 64
	maxEndpoints = 16
	maxText      = 255
)

// ReadVoters reads a list of voters.
func ReadVoters(r *fields.Reader) (vs []Voter) {
	for range r.UvarintUpTo(maxVoters) {
		vs = append(vs, readVoter(r))
	}
	return vs
}

func readVoter(r *fields.Reader) Voter {
	v := Voter{ID: int32(r.UvarintUpTo(math.MaxInt32)), Directory: r.UUID()}
	for range r.UvarintUpTo(maxEndpoints) {
		v.Endpoints = append(v.Endpoints, meta.Endpoint{
			Listener: string(r.BytesUpTo(maxText)), Host: string(r.BytesUpTo(maxText)),
			Port: uint16(r.UvarintUpTo(math.MaxUint16)), Protocol: int16(r.UvarintUpTo(math.MaxInt16)),
		})
	}
	return v
}

// CheckVoters returns an error for a set of voters that is invalid or too large for the state
// file.
func CheckVoters(vs []Voter) error {
	if len(vs) > maxVoters {
		return fmt.Errorf("%d voters are more than %d", len(vs), maxVoters)
	}
	ids, dirs := map[int32]bool{}, map[meta.UUID]bool{}
	for _, v := range vs {
		switch {
		case v.ID < 0:
			return fmt.Errorf("voter %s: the id is negative", v)
		case ids[v.ID]:
			return fmt.Errorf("two voters have id %d", v.ID)
		case dirs[v.Directory]:
			return fmt.Errorf("two voters have directory %s", meta.FormatUUID(v.Directory))
		case len(v.Endpoints) > maxEndpoints:
			return fmt.Errorf("voter %s has more than %d endpoints", v, maxEndpoints)
		}
		ids[v.ID], dirs[v.Directory] = true, true
		for _, e := range v.Endpoints {
			if len(e.Listener) > maxText || len(e.Host) > maxText || e.Protocol < 0 {
				return fmt.Errorf("voter %s: endpoint %s is malformed or longer than %d bytes", v, e.Listener, maxText)
			}
		}
	}
	const space = statePage - bootstrapFixedBytes - 2 - maxText - 4 // in a bootstrap page
	if n := len(AppendVoters(nil, vs)); n > space {
		return fmt.Errorf("%d voters with their endpoints take %d bytes, more than %d", len(vs), n, space)
	}
	return nil
}

func sortVoters(vs []Voter) []Voter {
	vs = slices.Clone(vs)
	slices.SortFunc(vs, func(a, b Voter) int { return int(a.ID) - int(b.ID) })
	return vs
}

func raftIDs(vs []Voter) []uint64 {
	ids := make([]uint64, 0, len(vs))
	for _, v := range vs {
		ids = append(ids, v.RaftID())
	}
	slices.Sort(ids)
	return ids
}
