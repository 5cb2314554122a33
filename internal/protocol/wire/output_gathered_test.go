// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"bytes"
	"context"
	"math/rand/v2"
	"testing"
)

// memoryOnly is a file that has all its bytes in memory.
type memoryOnly struct {
	memFile
	content []byte
}

func (memoryOnly) InMemoryFrom() int64       { return 0 }
func (memoryOnly) PrefixFd() (uintptr, bool) { return 0, false }

func (f memoryOnly) AppendMemory(parts [][]byte, from, upTo int64) [][]byte {
	return append(parts, f.content[from:upTo])
}

func TestPartsOfAllKindsAndSizesKeepTheirOrder(t *testing.T) {
	t.Parallel()
	content := make([]byte, 2<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	file := memFile{bytes.NewReader(content)}

	split := func(_ context.Context, r *Request) (reply Reply, _ Pending) {
		random := rand.New(rand.NewPCG(1, uint64(r.Correlation)))
		for at := 0; at < len(content); {
			n := min(1+random.IntN(1<<random.IntN(20)), len(content)-at)
			kinds := []Part{
				{Bytes: content[at : at+n]}, {File: file, Off: int64(at), N: n}, {File: memoryOnly{file, content}, Off: int64(at), N: n},
			}
			reply.Parts = append(reply.Parts, kinds[random.IntN(len(kinds))])
			at += n
		}
		return reply, nil
	}
	_, addr := start(t, Config{Handler: handlerFunc(split)})
	c := dial(t, addr)

	for seed := range int32(30) {
		send(t, c, frame(0, 0, seed, nil))
		if _, got := receive(t, c); !bytes.Equal(got, content) {
			t.Fatalf("the response for the seed %d has other bytes than its parts", seed)
		}
	}
}
