// SPDX-License-Identifier: Apache-2.0

package format

import (
	"slices"

	"gregor/internal/protocol/fields"
)

// Instruction tells the right side of a foreign-key join what to do.
type Instruction byte

// The instructions, in the order of their codes.
const (
	Unsubscribe Instruction = iota
	UnsubscribeAndRespond
	SubscribeAndRespond
	SubscribeAndRespondIfFound
)

const noHash = 0x80

// Subscription is the interest of a left entry in a right one (SubscriptionWrapper).
type Subscription struct {
	Instruction Instruction
	Hash        []byte // of the left value; nil if it was deleted
	Key         []byte
	Partition   int32 // of the left entry; -1 in version 0
}

func versionByte(version byte, hash []byte) byte {
	if hash == nil {
		return version | noHash
	}
	return version
}

func (r *reader) hash(version byte) []byte {
	if version&noHash != 0 {
		return nil
	}
	return r.Take(hashSize)
}

// Bytes encodes s in version 1.
func (s Subscription) Bytes() []byte {
	return fields.AppendInt32(slices.Concat([]byte{versionByte(1, s.Hash), byte(s.Instruction)}, s.Hash, s.Key), s.Partition)
}

// ParseSubscription returns a value that points into b.
func ParseSubscription(b []byte) (Subscription, error) {
	r := newReader(b)
	version := r.Byte()
	s := Subscription{Instruction: Instruction(r.Byte()), Hash: r.hash(version)}
	switch {
	case version&^noHash > 1 || s.Instruction > SubscribeAndRespondIfFound:
		return s, ErrMalformed
	case version&^noHash == 0:
		s.Key, s.Partition = r.B, -1
	default:
		s.Key = r.Take(len(r.B) - 4)
		s.Partition = r.Int32()
	}
	return s, r.err()
}

// Response encodes the right value for a subscription (SubscriptionResponseWrapper).
func Response(hash, value []byte) []byte {
	return slices.Concat([]byte{versionByte(0, hash)}, hash, value)
}

// ParseResponse returns values that point into b. The format cannot tell an empty value from none.
func ParseResponse(b []byte) (hash, value []byte, err error) {
	r := newReader(b)
	version := r.Byte()
	if version&^noHash != 0 {
		return nil, nil, ErrMalformed
	}
	hash = r.hash(version)
	if len(r.B) > 0 {
		value = r.B
	}
	return hash, value, r.err()
}
