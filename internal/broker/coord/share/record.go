// SPDX-License-Identifier: Apache-2.0

package share

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/broker/coord"
	"gregor/internal/protocol/fields"
)

// The types of records, with which their keys begin. See docs/formats/share-group-state.md.
const (
	TypeSnapshot int16 = 0 // the whole state of a share partition
	TypeUpdate   int16 = 1 // a change since the last record
)

// batchSize is the size of an encoded Batch.
const batchSize = 20

// Record is a record of __share_group_state.
type Record struct {
	Type  int16
	Key   Key
	Value *Value // nil: a tombstone
}

// Value is the value of a record. An update has no StateEpoch, Created and Written.
type Value struct {
	State
	SnapshotEpoch int32
	// Created is when a snapshot was made (ms), and Written when it was last copied for pruning.
	Created, Written int64
}

// Encode returns the record as Kafka writes it.
func (r Record) Encode() coord.Record {
	be := binary.BigEndian
	key := be.AppendUint16(make([]byte, 0, 24+len(r.Key.Group)), uint16(r.Type))
	key = append(be.AppendUint16(key, uint16(len(r.Key.Group))), r.Key.Group...)
	key = be.AppendUint32(append(key, r.Key.Topic[:]...), uint32(r.Key.Partition))
	v := r.Value
	if v == nil {
		return coord.Record{Key: key}
	}
	b := make([]byte, 2, 48+batchSize*len(v.Batches)) // version 0
	b = be.AppendUint32(b, uint32(v.SnapshotEpoch))
	if r.Type == TypeSnapshot {
		b = be.AppendUint32(b, uint32(v.StateEpoch))
	}
	b = be.AppendUint64(be.AppendUint32(b, uint32(v.LeaderEpoch)), uint64(v.Start))
	if r.Type == TypeSnapshot {
		b = be.AppendUint64(be.AppendUint64(b, uint64(v.Created)), uint64(v.Written))
	}
	b = binary.AppendUvarint(b, uint64(len(v.Batches))+1)
	for _, x := range v.Batches {
		b = be.AppendUint64(be.AppendUint64(b, uint64(x.First)), uint64(x.Last))
		b = be.AppendUint16(append(b, byte(x.State)), uint16(x.Count))
		b = append(b, 0) // no tags
	}
	if v.Complete == -1 {
		return coord.Record{Key: key, Value: append(b, 0)}
	}
	b = append(b, 1, 0, 4) // one tag: number 0, 4 bytes
	return coord.Record{Key: key, Value: be.AppendUint32(b, uint32(v.Complete))}
}

// Decode reads a record, and keeps nothing of key and value. For an unknown type the error is
// coord.ErrForeign.
func Decode(key, value []byte) (Record, error) {
	k := fields.Reader{B: key}
	r := Record{Type: k.Int16()}
	if r.Type != TypeSnapshot && r.Type != TypeUpdate {
		return r, fmt.Errorf("share state record of type %d: %w", r.Type, coord.ErrForeign)
	}
	r.Key = Key{Group: string(k.Take(int(k.Int16()))), Topic: k.UUID(), Partition: k.Int32()}
	if k.Bad {
		return r, errors.New("share state record: the key is invalid")
	}
	if value == nil {
		return r, nil
	}
	var err error
	r.Value, err = decodeValue(&fields.Reader{B: value}, r.Type == TypeSnapshot)
	return r, err
}

func decodeValue(r *fields.Reader, snapshot bool) (*Value, error) {
	if version := r.Int16(); version != 0 {
		return nil, fmt.Errorf("share state record: the value has the unknown version %d", version)
	}
	v := &Value{SnapshotEpoch: r.Int32(), State: State{Complete: -1}}
	if snapshot {
		v.StateEpoch = r.Int32()
	}
	v.LeaderEpoch, v.Start = r.Int32(), r.Int64()
	if snapshot {
		v.Created, v.Written = r.Int64(), r.Int64()
	}
	v.Batches = make([]Batch, r.Elements(r.Uvarint()-1, batchSize))
	for i := range v.Batches {
		v.Batches[i] = Batch{First: r.Int64(), Last: r.Int64(), State: int8(r.Byte()), Count: r.Int16()}
		r.Tags(func(int, *fields.Reader) {})
	}
	r.Tags(func(tag int, content *fields.Reader) {
		if tag == 0 {
			v.Complete = content.Int32()
		}
	})
	if r.Bad || slices.ContainsFunc(v.Batches, Batch.invalid) {
		return nil, errors.New("share state record: the value is invalid")
	}
	return v, nil
}
