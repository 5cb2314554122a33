// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/inflight"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// keyedBatch has an offset for each letter: "-" has a null key, "_" an empty key, and "." no record.
func keyedBatch(codec batch.Codec, first int64, keys string) []byte {
	b := batch.NewBuilder(codec)
	b.SetBaseOffset(first)
	for i, letter := range keys {
		if letter != '.' {
			b.AppendRecord(first+int64(i), 0, recordWith(letter))
		}
	}
	b.SetLastOffset(first + int64(len(keys)) - 1)
	return assert.Must(b.Bytes())
}

func recordWith(letter rune) batch.Record {
	return batch.Record{Key: map[rune][]byte{'a': {'a'}, 'b': {'b'}, '_': {}}[letter]}
}

// scannedKeys returns the letters of keyedBatch, and "?" for a record with every key.
func scannedKeys(t *testing.T, first int64, batches ...[]byte) string {
	log := slices.Concat(batches...)
	var s scanner
	assert.NoError(t, s.scanKeys(replica.Read{Slice: storage.Slice{Bytes: log, N: len(log)}}, first))

	letters := map[inflight.KeySpan]string{{Key: inflight.EveryKey}: "?", {Key: inflight.EveryKey, Skip: true}: ".", {}: "-"}
	for _, letter := range "ab_" {
		letters[inflight.KeySpan{Key: keyOf(recordWith(letter))}] = string(letter)
	}
	var text strings.Builder
	for _, x := range s.keys {
		text.WriteString(strings.Repeat(letters[inflight.KeySpan{Key: x.Key, Skip: x.Skip}], int(x.Last-x.First+1)))
	}
	return text.String()
}

func TestScanKeys(t *testing.T) {
	for _, codec := range []batch.Codec{batch.None, batch.Gzip, batch.Snappy, batch.LZ4, batch.Zstd} {
		damaged := keyedBatch(codec, 12, "ab")
		damaged[len(damaged)-3]++
		got := scannedKeys(t, 1, keyedBatch(codec, 0, "ba-_.ab."), keyedBatch(codec, 10, ".."), damaged, keyedBatch(codec, 14, "a"))
		assert.Equal(t, fmt.Sprint("keys with ", codec), got, "a-_.ab.....??a")
	}
}

func TestALargeBatchIsScannedInParts(t *testing.T) {
	keys := strings.Repeat("aab", inflight.MaxLearned/2)
	large, next := keyedBatch(batch.None, 0, keys), keyedBatch(batch.None, int64(len(keys)), "b")
	got := scannedKeys(t, 0, large, next)
	assert.Equal(t, "keys in the first part", len(got), inflight.MaxLearned)
	assert.Equal(t, "both parts", got+scannedKeys(t, inflight.MaxLearned, large, next), keys)
}
