// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
)

// tunedRecord identifies a record, as the client programs print it.
type tunedRecord struct {
	Partition int32  `json:"p"`
	Offset    int64  `json:"o"`
	Number    int    `json:"i"`
	Length    int    `json:"len"`
	Checksum  uint32 `json:"crc"`
}

// numberedValue returns the value that the client programs give a record: its number, a bar, and then letters.
func numberedValue(number, size int) []byte {
	value := bytes.Repeat([]byte("abcdefghijklmnopqrstuvwxyz"), size/26+1)[:size]
	copy(value, strconv.Itoa(number)+"|")
	return value
}

func describeRecord(partition int32, offset int64, value []byte) tunedRecord {
	head, _, _ := bytes.Cut(value, []byte("|"))
	number, _ := strconv.Atoi(string(head)) // The checksum shows a damaged value.
	return tunedRecord{Partition: partition, Offset: offset, Number: number, Length: len(value), Checksum: crc32.ChecksumIEEE(value)}
}

// readable has the records that a consumer must get from each partition, in their order.
type readable map[int32][]tunedRecord

func (want readable) count() int {
	total := 0
	for _, records := range want {
		total += len(records)
	}
	return total
}

// checkConsumed returns an error unless a consumer has read each partition from its start, without a gap, a repeat or a change.
// After a line with the step "seek", the consumer must go on at that line's offset.
func (want readable) checkConsumed(lines []clientLine) error {
	next := map[int32]int{}
	for _, line := range lines {
		records := want[line.Partition]
		if line.Step == "seek" {
			next[line.Partition] = slices.IndexFunc(records, func(r tunedRecord) bool { return r.Offset >= line.Offset })
		}
		if !line.isRecord() {
			continue
		}

		i := next[line.Partition]
		if i < 0 || i >= len(records) {
			return fmt.Errorf("the consumer got %+v, but no further record is readable", line.tunedRecord)
		}
		if line.tunedRecord != records[i] {
			return fmt.Errorf("the consumer got %+v, want %+v", line.tunedRecord, records[i])
		}
		next[line.Partition]++
	}
	return nil
}

// checkProduced returns an error unless a topic has each of the records 0 to count-1 once, with its value.
func checkProduced(stored []tunedRecord, count, size int) error {
	if len(stored) != count {
		return fmt.Errorf("the topic has %d records, want %d", len(stored), count)
	}

	byNumber := slices.SortedFunc(slices.Values(stored), func(a, b tunedRecord) int { return a.Number - b.Number })
	for number, got := range byNumber {
		if want := describeRecord(got.Partition, got.Offset, numberedValue(number, size)); got != want {
			return fmt.Errorf("the topic has %+v, want %+v", got, want)
		}
	}
	return nil
}
