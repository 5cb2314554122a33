// SPDX-License-Identifier: Apache-2.0

package transport

import (
	"encoding/binary"
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"gregor/internal/protocol/fields"
)

// code is the result in a response.
type code byte

const (
	accepted     code = 0
	otherCluster code = 1
	notReady     code = 2
	outOfOrder   code = 3
)

const (
	// maxMessages bounds a batch; a sender makes smaller ones.
	maxMessages = 4096
	// maxSnapshot bounds a snapshot, which is assembled in memory. It is enough for some
	// ten million partitions.
	maxSnapshot = 1 << 30
	maxText     = 1 << 10
)

var errMalformed = errors.New("transport: malformed request")

func appendStep(b []byte, cluster string, ms [][]byte) []byte {
	b = fields.AppendBytes(append(b, 0), cluster)
	b = binary.AppendUvarint(b, uint64(len(ms)))
	for _, m := range ms {
		b = fields.AppendBytes(b, m)
	}
	return b
}

// decodeStep is the inverse of appendStep. The result does not refer to b.
func decodeStep(b []byte) (cluster string, ms []*pb.Message, err error) {
	r := fields.Reader{B: b}
	if r.Byte() != 0 {
		return "", nil, errMalformed
	}
	cluster = r.Text()
	n := r.Uvarint()
	if n > maxMessages {
		return "", nil, errMalformed
	}
	for range n {
		m := &pb.Message{}
		if err := proto.Unmarshal(r.Bytes(), m); err != nil {
			return "", nil, fmt.Errorf("%w: %w", errMalformed, err)
		}
		if r.Bad {
			break
		}
		ms = append(ms, m)
	}
	if !r.Whole() {
		return "", nil, errMalformed
	}
	return cluster, ms, nil
}

// chunk is the body of a request with extension.KeySnapshotChunk.
type chunk struct {
	cluster     string
	from, to    uint64
	index, term uint64
	size, at    uint64
	piece       []byte
	message     []byte
}

func (k chunk) last() bool { return k.at+uint64(len(k.piece)) == k.size }

func (k chunk) encode() []byte {
	b := fields.AppendBytes([]byte{0}, k.cluster)
	for _, v := range []uint64{k.from, k.to, k.index, k.term} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	b = binary.AppendUvarint(b, k.size)
	b = binary.AppendUvarint(b, k.at)
	b = fields.AppendBytes(b, k.piece)
	return fields.AppendBytes(b, k.message)
}

// decodeChunk is the inverse of encode. piece and message refer to b.
func decodeChunk(b []byte) (k chunk, err error) {
	r := fields.Reader{B: b}
	if r.Byte() != 0 {
		return k, errMalformed
	}
	k.cluster = r.Text()
	k.from = r.Uint64()
	k.to = r.Uint64()
	k.index = r.Uint64()
	k.term = r.Uint64()
	k.size, k.at = r.Uvarint(), r.Uvarint()
	k.piece, k.message = r.Bytes(), r.Bytes()
	if !r.Whole() || k.size > maxSnapshot || k.at > k.size {
		return k, errMalformed
	}
	overflows := uint64(len(k.piece)) > k.size-k.at
	makesNoProgress := len(k.piece) == 0 && k.size > 0
	hasMessage := len(k.message) > 0
	if overflows || makesNoProgress || k.last() != hasMessage {
		return k, errMalformed
	}
	return k, nil
}

func encodeAnswer(c code, text string) []byte {
	return fields.AppendBytes([]byte{0, byte(c)}, text[:min(len(text), maxText)])
}

func decodeAnswer(b []byte) (code, string, error) {
	r := fields.Reader{B: b}
	if r.Byte() != 0 {
		return 0, "", errMalformed
	}
	k, text := code(r.Byte()), r.Text()
	if len(text) > maxText || !r.Whole() {
		return 0, "", errMalformed
	}
	return k, text, nil
}
