// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ToEnd, as KeyQuery.Before, searches up to the end that the request's isolation level may see.
const ToEnd int64 = math.MaxInt64

// KeyQuery asks for the records of one key between the fetch offset and Before. docs/formats/key-requests.md has the rules.
type KeyQuery struct {
	// Key may be empty. It never matches a record without a key.
	Key []byte
	// Backward begins the search with the newest records. The batches of the response still ascend.
	Backward bool
	// Limit is the largest number of records in the response, or 0 for no limit.
	Limit int32
	// Before is the first offset that is not wanted, or ToEnd.
	Before int64
}

// KeyPage says which offsets a broker has searched. A response without it is that of an ordinary fetch.
type KeyPage struct {
	// Reached is where the next page continues. The response has all records of the key from the fetch offset up to Reached,
	// or those of [Reached, End) if the query is backward.
	Reached int64
	// End is the lower of KeyQuery.Before and the end that the request may see.
	End int64
	// Done tells that nothing of the range is left to search.
	Done bool
	// Indexed tells that the topic has gregor.keys, and Conditional that its value is conditional. A client thus needs
	// no right to describe the topic's settings.
	Indexed, Conditional bool
	// Whole tells that a conditional partition still has every record that it ever had: it begins at offset 0, is not
	// compacted, and has no accepted loss.
	Whole bool
}

const (
	keyQueryHeaderSize = 1 + 4 + 8
	keyPageSize        = 1 + 8 + 8
)

// flagBackward is the only flag of a query.
const flagBackward = 1

// The flags of a page.
const (
	flagDone = 1 << iota
	flagIndexed
	flagConditional
	flagWhole
)

var errKeyPage = errors.New("the broker's answer to a read by key is malformed")

// Append appends the content of TagKeyQuery to b.
func (q KeyQuery) Append(b []byte) []byte {
	b = append(b, flagIf(q.Backward, flagBackward))
	b = binary.BigEndian.AppendUint32(b, uint32(q.Limit))
	b = binary.BigEndian.AppendUint64(b, uint64(q.Before))
	return append(b, q.Key...)
}

// Set puts the query into the tags of a partition of a Fetch request.
func (q KeyQuery) Set(tags *kmsg.Tags) { tags.Set(TagKeyQuery, q.Append(nil)) }

// ParseKeyQuery reads the content of TagKeyQuery. The key refers to b. An unknown flag could change the meaning of the
// query, so it gets kerr.InvalidRequest like any malformed content.
func ParseKeyQuery(b []byte) (KeyQuery, error) {
	if len(b) < keyQueryHeaderSize || b[0]&^flagBackward != 0 {
		return KeyQuery{}, kerr.InvalidRequest
	}
	q := KeyQuery{
		Key: b[keyQueryHeaderSize:], Backward: b[0]&flagBackward != 0,
		Limit: int32(binary.BigEndian.Uint32(b[1:])), Before: int64(binary.BigEndian.Uint64(b[5:])),
	}
	if q.Limit < 0 || q.Before < 0 {
		return KeyQuery{}, kerr.InvalidRequest
	}
	return q, nil
}

// FindKeyQuery reads the query from the tags of a partition of a Fetch request.
func FindKeyQuery(tags *kmsg.Tags) (q KeyQuery, found bool, err error) {
	content, found := Find(tags, TagKeyQuery)
	if found {
		q, err = ParseKeyQuery(content)
	}
	return q, found, err
}

// Append appends the content of TagKeyPage to b.
func (p KeyPage) Append(b []byte) []byte {
	b = append(b, flagIf(p.Done, flagDone)|flagIf(p.Indexed, flagIndexed)|flagIf(p.Conditional, flagConditional)|flagIf(p.Whole, flagWhole))
	b = binary.BigEndian.AppendUint64(b, uint64(p.Reached))
	return binary.BigEndian.AppendUint64(b, uint64(p.End))
}

// Set puts the page into the tags of a partition of a Fetch response.
func (p KeyPage) Set(tags *kmsg.Tags) { tags.Set(TagKeyPage, p.Append(nil)) }

// FindKeyPage reads the page from the tags of a partition of a Fetch response. It ignores flags and bytes that a later
// release may add.
func FindKeyPage(tags *kmsg.Tags) (p KeyPage, found bool, err error) {
	b, found := Find(tags, TagKeyPage)
	if !found {
		return KeyPage{}, false, nil
	}
	if len(b) < keyPageSize {
		return KeyPage{}, true, errKeyPage
	}
	return KeyPage{
		Reached: int64(binary.BigEndian.Uint64(b[1:])), End: int64(binary.BigEndian.Uint64(b[9:])),
		Done: b[0]&flagDone != 0, Indexed: b[0]&flagIndexed != 0, Conditional: b[0]&flagConditional != 0, Whole: b[0]&flagWhole != 0,
	}, true, nil
}

func flagIf(set bool, flag byte) byte {
	if set {
		return flag
	}
	return 0
}
