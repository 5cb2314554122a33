// SPDX-License-Identifier: Apache-2.0

package dlq

import (
	"slices"
	"strconv"
	"strings"
)

// sentPrefix begins the metadata of an offset that lists dead letters, as in "sent=7,9,12".
const sentPrefix = "sent="

// MaxMetadata is the default of offset.metadata.max.bytes, and so the room for Progress.Metadata.
const MaxMetadata = 4096

// maxMarkers spares the readers of a count a fetch while so many offsets wait that some of them must be dead letters.
const maxMarkers = 100

// Progress says which records of one partition of a dead-letter topic a group's redrives have handled. It is stored as an offset of the
// group with RedriveSuffix. The zero value has handled none.
type Progress struct {
	// Next is the offset below which all records are handled.
	Next int64
	// Sent has the offsets above Next that were sent back out of turn, ascending.
	Sent []int64
}

// ParseProgress reads a committed offset, which is negative if there is none. It ignores metadata that Progress.Metadata has not written.
func ParseProgress(offset int64, metadata string) Progress {
	p := Progress{Next: max(offset, 0)}
	list, isList := strings.CutPrefix(metadata, sentPrefix)
	if !isList {
		return p
	}

	var sent []int64
	for text := range strings.SplitSeq(list, ",") {
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return p
		}
		sent = append(sent, n)
	}
	return p.Join(Progress{Sent: sent})
}

// Metadata is committed with the offset Next.
func (p Progress) Metadata() string {
	if len(p.Sent) == 0 {
		return ""
	}
	var list []string
	for _, offset := range p.Sent {
		list = append(list, strconv.FormatInt(offset, 10))
	}
	return sentPrefix + strings.Join(list, ",")
}

// Join returns the progress that has handled the records of both.
func (p Progress) Join(other Progress) Progress {
	joined := Progress{Next: max(p.Next, other.Next)}
	for _, offset := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.Sent, other.Sent)))) {
		if offset == joined.Next {
			joined.Next++
		} else if offset > joined.Next {
			joined.Sent = append(joined.Sent, offset)
		}
	}
	return joined
}

// Has tells whether the record at an offset is handled.
func (p Progress) Has(offset int64) bool {
	_, isSent := slices.BinarySearch(p.Sent, offset)
	return offset < p.Next || isSent
}

// PastMarkers also counts the markers as handled that come before the first waiting record of a log from start to end. A restore and a
// failover each leave a marker, which no redrive would have to pass otherwise. skip returns the offset after the markers that begin at
// an offset, or that offset if there is none.
func (p Progress) PastMarkers(start, end int64, skip func(from int64) int64) Progress {
	p = p.Join(Progress{Next: start})
	for p.Next < end && p.Waiting(start, end) <= maxMarkers {
		next := skip(p.Next)
		if next <= p.Next {
			break
		}
		p = p.Join(Progress{Next: next})
	}
	return p
}

// Waiting counts the offsets of a log from start to end that are not handled.
func (p Progress) Waiting(start, end int64) int64 {
	p = p.Join(Progress{Next: start})
	sent, _ := slices.BinarySearch(p.Sent, end)
	return max(end-p.Next-int64(sent), 0)
}
