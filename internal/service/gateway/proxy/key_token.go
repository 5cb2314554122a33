// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"net/http"
	"slices"

	"gregor/internal/client/bykey"
	"gregor/internal/protocol/extension"
)

// pageToken lets any gateway continue a read by key. It grants nothing, because the brokers check each read.
type pageToken struct {
	// last is the offset of the last record that was delivered, or expect.None.
	last int64
	rest []bykey.Range
}

var errPageToken = errorf(http.StatusBadRequest, "The page_token is not from this topic, key and order. Read the first page again.")

// tokenScope ties a token to one read. With the ranges of another read, a page would silently lack records.
func tokenScope(topicID [16]byte, q bykey.Query) uint32 {
	return crc32.ChecksumIEEE(fmt.Appendf(topicID[:], "%t %s", q.Backward, q.Key))
}

// encode writes varints, so that the ranges of many partitions fit into a URL.
func (t pageToken) encode(scope uint32) string {
	b := binary.AppendUvarint(nil, uint64(t.last+1))
	for _, r := range t.rest {
		var continues int64
		if r.Continues {
			continues = 1
		}
		for _, n := range []int64{int64(r.Partition), r.From, r.To % extension.ToEnd, continues, r.CatchUp + 1} {
			b = binary.AppendUvarint(b, uint64(n))
		}
	}
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.Update(scope, crc32.IEEETable, b)))
}

func parsePageToken(text string, scope uint32) (pageToken, error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	end := len(b) - crc32.Size
	if err != nil || end < 0 || binary.BigEndian.Uint32(b[end:]) != crc32.Update(scope, crc32.IEEETable, b[:end]) {
		return pageToken{}, errPageToken
	}

	var numbers []int64
	for b = b[:end]; len(b) > 0; {
		n, width := binary.Uvarint(b)
		if width <= 0 || n > math.MaxInt64 {
			return pageToken{}, errPageToken
		}
		numbers, b = append(numbers, int64(n)), b[width:]
	}
	const perRange = 5
	if len(numbers)%perRange != 1 {
		return pageToken{}, errPageToken
	}

	t, seen := pageToken{last: numbers[0] - 1}, map[int32]bool{}
	for n := range slices.Chunk(numbers[1:], perRange) {
		r := bykey.Range{Partition: int32(n[0]), From: n[1], To: n[2], Continues: n[3] != 0, CatchUp: n[4] - 1}
		if r.To == 0 {
			r.To = extension.ToEnd
		}
		if seen[r.Partition] {
			return pageToken{}, errPageToken
		}
		t.rest, seen[r.Partition] = append(t.rest, r), true
	}
	return t, nil
}
