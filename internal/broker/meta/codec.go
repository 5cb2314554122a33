// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"encoding/binary"
	"errors"
	"fmt"

	"gregor/internal/protocol/fields"
)

// ErrUnknownRecord is wrapped by the error for a record type, version or flag
// that this program does not know: the log was written by a newer one.
var ErrUnknownRecord = errors.New("unknown metadata record")

// recordVersion is the one version of every body so far.
const recordVersion = 0

// maxListLength bounds the elements of one list in a record; the largest real one
// (the replicas of a partition) is far below.
const maxListLength = 1 << 16

// AppendRecord appends the frame of r to b.
func AppendRecord(b []byte, r Record) []byte {
	b = append(b, byte(r.kind()), recordVersion)
	// Bodies are nearly always below 128 bytes: leave one byte for the length
	// and make room when more is needed.
	at := len(b)
	b = append(b, 0)
	b = r.appendBody(b)
	n := len(b) - at - 1
	if n < 0x80 {
		b[at] = byte(n)
		return b
	}
	var l [binary.MaxVarintLen64]byte
	w := binary.PutUvarint(l[:], uint64(n))
	b = append(b, l[1:w]...)
	copy(b[at+w:], b[at+1:at+1+n])
	copy(b[at:], l[:w])
	return b
}

// DecodeRecord reads the record at the start of b and returns the rest. The
// record borrows nothing from b.
func DecodeRecord(b []byte) (Record, []byte, error) {
	r := reader{Reader: fields.Reader{B: b}}
	k := r.Uvarint()
	version := r.Uvarint()
	n := r.Uvarint()
	if r.Bad {
		return nil, nil, r.cause()
	}
	if n > uint64(len(r.B)) {
		return nil, nil, fmt.Errorf("record of type %d has %d bytes, %d are left", k, n, len(r.B))
	}
	if version != recordVersion || !isKind(k) {
		return nil, nil, fmt.Errorf("%w: type %d version %d", ErrUnknownRecord, k, version)
	}
	rest := r.B[n:]
	r.B = r.B[:n]
	rec := r.body(kind(k))
	if len(r.B) > 0 {
		r.fail(fmt.Errorf("%d bytes too many", len(r.B)))
	}
	if r.Bad {
		return nil, nil, fmt.Errorf("record of type %d: %w", k, r.cause())
	}
	return rec, rest, nil
}

// isKind tells whether a number is that of a kind of record. No release has used 35.
func isKind(n uint64) bool { return n >= uint64(kindCluster) && n <= uint64(kindAdmission) && n != 35 }

func (r *reader) body(k kind) Record {
	switch k {
	case kindCluster:
		return ClusterRecord{ID: r.Text(), Created: r.Varint()}
	case kindFeature:
		return FeatureRecord{Name: r.Text(), Level: r.int16()}
	case kindController:
		return ControllerRecord{
			Controller{ID: r.int32(), Directory: r.UUID(), Incarnation: r.UUID(), Endpoints: r.endpoints(), Features: r.features()},
		}
	case kindRemoveController:
		return RemoveControllerRecord{r.int32()}
	case kindBroker:
		b := Broker{
			ID:          r.int32(),
			Epoch:       r.Varint(),
			Incarnation: r.UUID(),
			Endpoints:   r.endpoints(),
			Rack:        r.Text(),
			Dirs:        r.uuids(),
			Features:    r.features(),
		}

		flags := r.flags(brokerFenced | brokerStopping | brokerCordoned | brokerGeneration)
		b.Fenced, b.Stopping = flags&brokerFenced != 0, flags&brokerStopping != 0
		if flags&brokerCordoned != 0 {
			b.Cordoned = r.uuids()
		}
		if flags&brokerGeneration != 0 {
			b.Generation = r.Varint()
		}

		return BrokerRecord{b}
	case kindRemoveBroker:
		return RemoveBrokerRecord{r.int32()}
	case kindTopic:
		return TopicRecord{Name: r.Text(), ID: r.UUID()}
	case kindRemoveTopic:
		return RemoveTopicRecord{r.UUID()}
	case kindTombstone:
		return TombstoneRecord{r.UUID()}
	case kindWasAllButOne:
		return WasAllButOneRecord{r.UUID()}
	case kindAdmission:
		return r.admission()
	case kindAdoption:
		return AdoptionRecord{PartitionID{r.UUID(), r.int32()}, r.uuids()}
	case kindPartition:
		return r.partition()
	case kindConfig:
		c := ConfigRecord{Resource: Resource{ResourceType(r.Byte()), r.Text()}, Key: r.Text()}
		if r.flags(1) != 0 {
			v := r.Text()
			c.Value = &v
		}
		return c
	case kindProducerIDs:
		return ProducerIDsRecord{Broker: r.int32(), Epoch: r.Varint(), Next: r.Varint()}
	case kindBeginTransaction:
		return BeginTransactionRecord{r.Text()}
	case kindEndTransaction:
		return EndTransactionRecord{}
	case kindStore, kindPointer, kindDeletedTopic, kindRemoveDeletedTopic:
		return r.tierRecord(k)
	case kindRestoreGap, kindRecovered:
		return r.salvageRecord(k)
	case kindPoint, kindRemovePoint, kindRestore, kindRestoredTopic:
		return r.backupRecord(k)
	case kindACL:
		return ACLRecord{r.acl()}
	case kindRemoveACL:
		return RemoveACLRecord{r.acl()}
	case kindScram:
		return ScramRecord{r.scramUser(), r.scram()}
	case kindRemoveScram:
		return RemoveScramRecord{r.scramUser()}
	case kindToken:
		return TokenRecord{r.token()}
	case kindRemoveToken:
		return RemoveTokenRecord{r.Text()}
	case kindQuota:
		return r.quota()
	case kindLink, kindRemoveLink, kindImport, kindRemoveImport, kindImportedPartition:
		return r.importBody(k)
	default:
		return AbortTransactionRecord{}
	}
}

const (
	brokerFenced     = 1
	brokerStopping   = 2
	brokerCordoned   = 4 // cordoned directories follow
	brokerGeneration = 8 // the generation follows

	partitionRecovering = 1
	partitionDirs       = 2  // a directory is named for each replica
	partitionISRIsAll   = 4  // ISR = Replicas, in that order: not written
	partitionExtra      = 8  // ELR, LastELR, Adding, Removing follow
	partitionUnflushed  = 16 // Marked and Candidates follow
	partitionLossless   = 32
)

func (r ClusterRecord) appendBody(b []byte) []byte {
	return binary.AppendVarint(fields.AppendBytes(b, r.ID), r.Created)
}

func (r FeatureRecord) appendBody(b []byte) []byte {
	return binary.AppendVarint(fields.AppendBytes(b, r.Name), int64(r.Level))
}

func (r ControllerRecord) appendBody(b []byte) []byte {
	b = binary.AppendVarint(b, int64(r.ID))
	b = append(b, r.Directory[:]...)
	b = append(b, r.Incarnation[:]...)
	b = appendEndpoints(b, r.Endpoints)
	return appendFeatures(b, r.Features)
}

func (r RemoveControllerRecord) appendBody(b []byte) []byte {
	return binary.AppendVarint(b, int64(r.ID))
}

func (r BrokerRecord) appendBody(b []byte) []byte {
	b = binary.AppendVarint(b, int64(r.ID))
	b = binary.AppendVarint(b, r.Epoch)
	b = append(b, r.Incarnation[:]...)
	b = appendEndpoints(b, r.Endpoints)
	b = fields.AppendBytes(b, r.Rack)
	b = appendUUIDs(b, r.Dirs)
	b = appendFeatures(b, r.Features)
	b = append(b, flag(r.Fenced, brokerFenced)|flag(r.Stopping, brokerStopping)|
		flag(len(r.Cordoned) > 0, brokerCordoned)|flag(r.Generation != 0, brokerGeneration))
	if len(r.Cordoned) > 0 {
		b = appendUUIDs(b, r.Cordoned)
	}
	if r.Generation != 0 {
		b = binary.AppendVarint(b, r.Generation)
	}
	return b
}

func appendUUIDs(b []byte, us []UUID) []byte {
	b = binary.AppendUvarint(b, uint64(len(us)))
	for _, u := range us {
		b = append(b, u[:]...)
	}
	return b
}

func (r RemoveBrokerRecord) appendBody(b []byte) []byte { return binary.AppendVarint(b, int64(r.ID)) }

func (r TopicRecord) appendBody(b []byte) []byte {
	return append(fields.AppendBytes(b, r.Name), r.ID[:]...)
}

func (r RemoveTopicRecord) appendBody(b []byte) []byte { return append(b, r.ID[:]...) }

func (r PartitionRecord) appendBody(b []byte) []byte {
	b = append(b, r.Topic[:]...)
	b = binary.AppendVarint(b, int64(r.Index))
	hasDirs := false
	for _, d := range r.Dirs {
		hasDirs = hasDirs || d != DirUnassigned
	}
	allInSync := equalInts(r.Replicas, r.ISR)
	rare := len(r.ELR)+len(r.LastELR)+len(r.Adding)+len(r.Removing) > 0
	b = append(b, flag(r.Recovering, partitionRecovering)|flag(r.Lossless, partitionLossless)|flag(hasDirs, partitionDirs)|
		flag(allInSync, partitionISRIsAll)|flag(rare, partitionExtra)|flag(r.HasUnflushedLoss(), partitionUnflushed))
	b = appendInts(b, r.Replicas)
	if hasDirs {
		for _, d := range r.Dirs {
			b = append(b, d[:]...)
		}
	}
	if !allInSync {
		b = appendInts(b, r.ISR)
	}
	b = binary.AppendVarint(b, int64(r.Leader))
	b = binary.AppendVarint(b, int64(r.LeaderEpoch))
	b = binary.AppendVarint(b, int64(r.PartitionEpoch))
	if rare {
		b = appendInts(b, r.ELR)
		b = appendInts(b, r.LastELR)
		b = appendInts(b, r.Adding)
		b = appendInts(b, r.Removing)
	}
	if r.HasUnflushedLoss() {
		b = appendInts(b, r.Marked)
		b = appendInts(b, r.Candidates)
	}
	return b
}

func (r *reader) partition() PartitionRecord {
	p := PartitionRecord{Topic: r.UUID(), Index: r.int32()}
	flags := r.flags(partitionRecovering | partitionDirs | partitionISRIsAll | partitionExtra | partitionUnflushed | partitionLossless)
	p.Recovering = flags&partitionRecovering != 0
	p.Lossless = flags&partitionLossless != 0
	p.Replicas = r.ints()
	p.Dirs = make([]UUID, len(p.Replicas))
	if flags&partitionDirs != 0 {
		for i := range p.Dirs {
			p.Dirs[i] = r.UUID()
		}
	}
	if flags&partitionISRIsAll != 0 {
		p.ISR = p.Replicas
	} else {
		p.ISR = r.ints()
	}
	p.Leader = r.int32()
	p.LeaderEpoch = r.int32()
	p.PartitionEpoch = r.int32()
	if flags&partitionExtra != 0 {
		p.ELR = r.ints()
		p.LastELR = r.ints()
		p.Adding = r.ints()
		p.Removing = r.ints()
	}
	if flags&partitionUnflushed != 0 {
		p.Marked = r.ints()
		p.Candidates = r.ints()
	}
	return p
}

func (r ConfigRecord) appendBody(b []byte) []byte {
	b = append(b, byte(r.Type))
	b = fields.AppendBytes(b, r.Name)
	b = fields.AppendBytes(b, r.Key)
	if r.Value == nil {
		return append(b, 0)
	}
	return fields.AppendBytes(append(b, 1), *r.Value)
}

func (r ProducerIDsRecord) appendBody(b []byte) []byte {
	b = binary.AppendVarint(b, int64(r.Broker))
	b = binary.AppendVarint(b, r.Epoch)
	return binary.AppendVarint(b, r.Next)
}

func (r BeginTransactionRecord) appendBody(b []byte) []byte { return fields.AppendBytes(b, r.Name) }
func (EndTransactionRecord) appendBody(b []byte) []byte     { return b }
func (AbortTransactionRecord) appendBody(b []byte) []byte   { return b }

func flag(set bool, bit byte) byte {
	if set {
		return bit
	}
	return 0
}

func equalInts(a, b []int32) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i] != b[i] {
			return false
		}
	}
	return true
}

func appendInts(b []byte, s []int32) []byte {
	b = binary.AppendUvarint(b, uint64(len(s)))
	for _, v := range s {
		b = binary.AppendVarint(b, int64(v))
	}
	return b
}

func appendEndpoints(b []byte, es []Endpoint) []byte {
	b = binary.AppendUvarint(b, uint64(len(es)))
	for _, e := range es {
		b = fields.AppendBytes(b, e.Listener)
		b = fields.AppendBytes(b, e.Host)
		b = binary.AppendUvarint(b, uint64(e.Port))
		b = binary.AppendVarint(b, int64(e.Protocol))
	}
	return b
}

func appendFeatures(b []byte, fs []FeatureRange) []byte {
	b = binary.AppendUvarint(b, uint64(len(fs)))
	for _, f := range fs {
		b = fields.AppendBytes(b, f.Name)
		b = binary.AppendVarint(b, int64(f.Min))
		b = binary.AppendVarint(b, int64(f.Max))
	}
	return b
}

// reader reads the fields of records. It keeps the first error, after which every
// read returns zero, so that callers check once.
type reader struct {
	fields.Reader
	err error
}

var errTruncated = errors.New("cut short")

func (r *reader) fail(err error) {
	if !r.Bad {
		r.err = err
	}
	r.Fail()
}

// cause is the first error.
func (r *reader) cause() error {
	if r.Bad && r.err == nil {
		return errTruncated
	}
	return r.err
}

func (r *reader) int32() int32 {
	v := r.Varint()
	if int64(int32(v)) != v {
		r.fail(fmt.Errorf("%d does not fit 32 bits", v))
	}
	return int32(v)
}

func (r *reader) int16() int16 {
	v := r.Varint()
	if int64(int16(v)) != v {
		r.fail(fmt.Errorf("%d does not fit 16 bits", v))
	}
	return int16(v)
}

// flags reads a byte in which only the known bits may be set.
func (r *reader) flags(known byte) byte {
	v := r.Byte()
	if v&^known != 0 {
		r.fail(fmt.Errorf("%w: flags %#x", ErrUnknownRecord, v))
	}
	return v
}

// count reads the length of a list whose elements take least bytes each.
func (r *reader) count(least int) int {
	n := r.Uvarint()
	if n > maxListLength || n*uint64(least) > uint64(len(r.B)) {
		r.fail(fmt.Errorf("a list of %d in %d bytes", n, len(r.B)))
		return 0
	}
	return int(n)
}

func (r *reader) ints() []int32 {
	n := r.count(1)
	if n == 0 {
		return nil
	}
	s := make([]int32, n)
	for i := range s {
		s[i] = r.int32()
	}
	return s
}

func (r *reader) uuids() []UUID {
	n := r.count(16)
	if n == 0 {
		return nil
	}
	s := make([]UUID, n)
	for i := range s {
		s[i] = r.UUID()
	}
	return s
}

func (r *reader) endpoints() []Endpoint {
	n := r.count(4)
	if n == 0 {
		return nil
	}
	s := make([]Endpoint, n)
	for i := range s {
		s[i].Listener, s[i].Host = r.Text(), r.Text()
		port := r.Uvarint()
		if port > 0xffff {
			r.fail(fmt.Errorf("port %d", port))
		}
		s[i].Port, s[i].Protocol = uint16(port), r.int16()
	}
	return s
}

func (r *reader) features() []FeatureRange {
	n := r.count(3)
	if n == 0 {
		return nil
	}
	s := make([]FeatureRange, n)
	for i := range s {
		s[i] = FeatureRange{Name: r.Text(), Min: r.int16(), Max: r.int16()}
	}
	return s
}

// NextFrame cuts the frame of the first record off b without reading its body.
func NextFrame(b []byte) (frame, rest []byte, err error) {
	r := reader{Reader: fields.Reader{B: b}}
	r.Uvarint() // kind
	r.Uvarint() // version
	n := r.Uvarint()
	if r.Bad || n > uint64(len(r.B)) {
		return nil, nil, errTruncated
	}
	end := len(b) - len(r.B) + int(n)
	return b[:end:end], b[end:], nil
}
