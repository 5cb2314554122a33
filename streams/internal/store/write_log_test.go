// SPDX-License-Identifier: Apache-2.0

package store

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

type recordedWrites []string

func (r *recordedWrites) Set(key, value []byte)   { *r = append(*r, string(key)+"="+string(value)) }
func (r *recordedWrites) Delete(key []byte)       { r.Set(key, nil) }
func (r *recordedWrites) DeleteRange(_, _ []byte) {}

func TestWriteLogDrainsTheLastWritesInOrder(t *testing.T) {
	random, log := rand.New(rand.NewPCG(1, 2)), WriteLog{}
	for range 50 {
		last := map[string]string{}
		for i := range random.IntN(2000) {
			key := []byte(strings.Repeat("p", []int{0, 5, 13, 300}[random.IntN(4)]))
			for range random.IntN(4) {
				key = append(key, "\x00\x01\xff"[random.IntN(3)])
			}
			last[string(key)] = strconv.Itoa(i)[random.IntN(2):]
			log.Set(key, []byte(last[string(key)]))
		}
		var got, want recordedWrites
		for _, key := range slices.Sorted(maps.Keys(last)) {
			want = append(want, key+"="+last[key])
		}
		log.Drain(&got)
		if !slices.Equal(got, want) || log.Size() != 0 {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}
