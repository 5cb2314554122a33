// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strings"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/fields"
)

// The format is described in docs/formats/backup.md.
const (
	magic         = "GREGORB"
	formatVersion = '1'
	// orderedVersion has the same layout. It marks a point with an ordered group, which only a program
	// that keeps the order may restore.
	orderedVersion = '2'
	// namedGroupsVersion has the same layout too. It marks a point with a topic whose retention waits for groups, which
	// only a program that keeps the unfinished records may restore.
	namedGroupsVersion = '3'
	// HeaderSize is the size of the first part of a point's object, which a list reads alone.
	HeaderSize   = 1024
	maxClusterID = 255
	maxProblem   = 600
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrDamaged is the error for an object that is not a whole point.
var ErrDamaged = errors.New("it is damaged")

// Encode returns the point's object.
func (p *Point) Encode() []byte {
	b := append([]byte(magic), formatVersion)
	if len(p.orderedGroups()) > 0 {
		b[len(magic)] = orderedVersion
	}
	if slices.ContainsFunc(p.Topics, func(t Topic) bool { return config.GroupRetentionOf(t.Settings.Map()).Waits() }) {
		b[len(magic)] = namedGroupsVersion
	}
	b = fields.AppendBytes(b, p.Cluster)
	b = meta.AppendRecord(b, meta.PointRecord{Point: p.Summary})
	b = appendChecksum(append(b, make([]byte, HeaderSize-crc32.Size-len(b))...))

	b = appendNumbers(b, p.NextProducerID, int64(len(p.Topics)))
	for i := range p.Topics {
		b = p.Topics[i].appendTo(b)
	}
	b = AppendGroups(b, p.Groups)
	b = fields.AppendBytes(b, AppendRecords(AppendRecords(nil, p.Access), p.topicRecords()))
	return appendChecksum(b)
}

// excludingSetting leaves a topic out of backups.
const excludingSetting = "gregor.backup"

// topicRecords returns the defaults and the excluded topics as settings of topics.
func (p *Point) topicRecords() (records []meta.Record) {
	for _, s := range p.Defaults {
		records = append(records, meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource}, Key: s.Key, Value: &s.Value})
	}
	for _, name := range p.Excluded {
		topic := meta.Resource{Type: meta.TopicResource, Name: name}
		records = append(records, meta.ConfigRecord{Resource: topic, Key: excludingSetting, Value: new("false")})
	}
	return records
}

// addRecord adds an access rule, or one of topicRecords.
func (p *Point) addRecord(r meta.Record) {
	setting, ok := r.(meta.ConfigRecord)
	switch {
	case !ok || setting.Type != meta.TopicResource || setting.Value == nil:
		p.Access = append(p.Access, r)
	case setting.Name == "":
		p.Defaults = append(p.Defaults, meta.Setting{Key: setting.Key, Value: *setting.Value})
	case setting.Key == excludingSetting:
		p.Excluded = append(p.Excluded, setting.Name)
	}
}

func (t *Topic) appendTo(b []byte) []byte {
	b = append(fields.AppendBytes(b, t.Name), t.ID[:]...)
	b = appendNumbers(b, int64(t.Role), int64(t.Replicas), int64(len(t.Settings)))
	for _, s := range t.Settings {
		b = fields.AppendBytes(fields.AppendBytes(b, s.Key), s.Value)
	}
	b = appendNumbers(b, int64(len(t.Partitions)))
	for _, p := range t.Partitions {
		b = appendNumbers(b, p.Start, p.End, p.Stable, int64(p.LeaderEpoch), p.Bytes, p.Oldest)
		b = meta.AppendPointer(b, p.Pointer)
	}
	return b
}

// AppendGroups appends groups as they are in a point.
func AppendGroups(b []byte, groups []Group) []byte {
	b = appendNumbers(b, int64(len(groups)))
	for _, g := range groups {
		b = append(fields.AppendBytes(b, g.ID), flag(g.Share))
		b = appendNumbers(b, int64(len(g.Offsets)))
		for i, o := range g.Offsets {
			newTopic := i == 0 || o.Topic != g.Offsets[i-1].Topic
			b = append(b, flag(newTopic))
			if newTopic {
				b = append(b, o.Topic[:]...)
			}
			b = fields.AppendBytes(appendNumbers(b, int64(o.Partition), o.Offset), o.Metadata)
		}
	}
	return b
}

// AppendRecords appends the frames of metadata records.
func AppendRecords(b []byte, records []meta.Record) []byte {
	for _, r := range records {
		b = meta.AppendRecord(b, r)
	}
	return b
}

func flag(set bool) byte {
	if set {
		return 1
	}
	return 0
}

func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendVarint(b, n)
	}
	return b
}

func appendChecksum(b []byte) []byte {
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// withoutChecksum returns what the checksum at the end of b covers.
func withoutChecksum(b []byte) ([]byte, bool) {
	n := len(b) - crc32.Size
	return b[:n], binary.BigEndian.Uint32(b[n:]) == crc32.Checksum(b[:n], castagnoli)
}

// DecodeHeader reads the first HeaderSize bytes of a point's object.
func DecodeHeader(b []byte) (Header, error) {
	if len(b) < HeaderSize {
		return Header{}, fmt.Errorf("%w: it has only %d bytes", ErrDamaged, len(b))
	}
	b, intact := withoutChecksum(b[:HeaderSize])
	if !intact || string(b[:len(magic)]) != magic {
		return Header{}, fmt.Errorf("%w: its header has a wrong checksum", ErrDamaged)
	}
	if version := b[len(magic)]; version < formatVersion || version > namedGroupsVersion {
		return Header{}, fmt.Errorf("it has format %q, which needs a newer version of Gregor", version)
	}
	r := fields.Reader{B: b[len(magic)+1:]}
	cluster := r.Text()
	record, _, err := meta.DecodeRecord(r.B)
	summary, ok := record.(meta.PointRecord)
	if err != nil || !ok {
		return Header{}, fmt.Errorf("%w: its header cannot be read", ErrDamaged)
	}
	return Header{cluster, summary.Point}, nil
}

// Decode reads a point's object.
func Decode(b []byte) (*Point, error) {
	header, err := DecodeHeader(b)
	if err != nil {
		return nil, err
	}
	b, intact := withoutChecksum(b)
	if !intact || len(b) < HeaderSize {
		return nil, fmt.Errorf("%w: it has a wrong checksum", ErrDamaged)
	}
	r := &reader{fields.Reader{B: b[HeaderSize:]}}
	p := &Point{Header: header, NextProducerID: r.Varint()}
	for range r.count() {
		p.Topics = append(p.Topics, r.topic())
	}
	p.Groups = r.groups()
	frames := r.Bytes()
	if !r.Whole() {
		return nil, fmt.Errorf("%w: its content cannot be read", ErrDamaged)
	}
	records, err := meta.DecodeRecords(frames)
	if err != nil {
		return nil, fmt.Errorf("its access rules cannot be read: %w", err)
	}
	for _, record := range records {
		p.addRecord(record)
	}
	return p, nil
}

// DecodeGroups reads what AppendGroups has written.
func DecodeGroups(b []byte) ([]Group, error) {
	r := &reader{fields.Reader{B: b}}
	groups := r.groups()
	if !r.Whole() {
		return nil, errors.New("the offsets of groups are malformed")
	}
	return groups, nil
}

type reader struct{ fields.Reader }

// count reads the length of a list.
func (r *reader) count() int { return r.Elements(uint64(r.Varint()), 1) }

// upTo reads a number between 0 and limit.
func (r *reader) upTo(limit int64) int64 {
	n := r.Varint()
	if n < 0 || n > limit {
		r.Fail()
		return 0
	}
	return n
}

func (r *reader) topic() Topic {
	t := Topic{Name: r.Text(), ID: r.UUID(), Role: Role(r.upTo(int64(Schemas))), Replicas: int(r.upTo(math.MaxInt16))}
	for range r.count() {
		t.Settings = append(t.Settings, meta.Setting{Key: r.Text(), Value: r.Text()})
	}
	for range r.count() {
		p := Partition{
			Start: r.Varint(), End: r.Varint(), Stable: r.Varint(), LeaderEpoch: int32(r.upTo(math.MaxInt32)),
			Bytes: r.Varint(), Oldest: r.Varint(), Pointer: meta.ReadPointer(&r.Reader),
		}
		if p.Start < 0 || p.End < p.Start || p.Stable > p.End {
			r.Fail()
		}
		t.Partitions = append(t.Partitions, p)
	}
	return t
}

func (r *reader) groups() (groups []Group) {
	for range r.count() {
		g := Group{ID: r.Text(), Share: r.Byte() != 0}
		var topic meta.UUID
		for range r.count() {
			if r.Byte() != 0 {
				topic = r.UUID()
			}
			g.Offsets = append(g.Offsets, Offset{
				Topic: topic, Partition: int32(r.upTo(math.MaxInt32)), Offset: r.Varint(), Metadata: r.Text(),
			})
		}
		groups = append(groups, g)
	}
	return groups
}

// Shorten makes a problem fit into the header.
func Shorten(problem string) string {
	if len(problem) <= maxProblem {
		return problem
	}
	return strings.ToValidUTF8(problem[:maxProblem], "") + "…"
}
