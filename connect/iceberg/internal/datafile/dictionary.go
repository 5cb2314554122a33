// SPDX-License-Identifier: Apache-2.0

package datafile

import (
	"hash/maphash"

	"github.com/parquet-go/parquet-go"
)

// dictionaries has the ids of the columns that a file stores with a dictionary. A dictionary makes
// repeated values much smaller, but costs time, memory and space for unique ones. So the file's
// first rows decide for each column.
type dictionaries map[int]bool

const (
	// minSample is the number of values below which a dictionary's own page costs more than it saves.
	minSample = 32
	// repeatsPercent is low, because a sample has far fewer repeats than its row group. For example,
	// 2,000 events of 50,000 visitors have 2 %, and 500,000 events have 90 %.
	repeatsPercent = 2
)

func chooseDictionaries(leaves []*column) dictionaries {
	chosen := dictionaries{}
	for _, c := range leaves {
		if c.values-c.nulls >= minSample && hasRepeats(c.batch) {
			chosen[c.field.ID] = true
		}
	}
	return chosen
}

// hasRepeats weighs values by their sizes, so that empty strings among long unique ones do not count.
func hasRepeats(sample []parquet.Value) bool {
	seed, seen := maphash.MakeSeed(), map[uint64]bool{}
	var content []byte
	all, repeated := 0, 0
	for _, v := range sample {
		if v.IsNull() || v.Kind() == parquet.Boolean {
			continue
		}

		content = v.AppendBytes(content[:0])
		hash := maphash.Bytes(seed, content)
		all += len(content)
		if seen[hash] {
			repeated += len(content)
		}
		seen[hash] = true
	}
	return repeated*100 > all*repeatsPercent
}
