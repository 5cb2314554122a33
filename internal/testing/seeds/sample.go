// SPDX-License-Identifier: Apache-2.0

package seeds

import (
	"math/rand/v2"
	"os"
	"testing"
)

// Sample chooses the cases that an exhaustive loop tries, such as a loop over every bit of a header.
// It divides the cases into runs of equal length, and chooses one case of each run at random, so the
// chosen cases are spread over the whole loop. A Sample is not safe for concurrent use.
type Sample struct {
	// Seed has chosen the cases. A test takes its other random numbers from Seed too, so that one SEED repeats the run.
	Seed uint64

	random   *rand.Rand
	length   int // of a run
	position int // of the next case in its run
	chosen   int // the position that is tried in the current run
}

// OneIn returns a Sample that chooses one in n cases, by a Fresh seed. If the environment variable
// EXHAUSTIVE is set, the Sample chooses every case.
func OneIn(t testing.TB, n int) *Sample {
	t.Helper()
	if os.Getenv("EXHAUSTIVE") != "" {
		n = 1
	}

	seed := Fresh(t)
	return &Sample{Seed: seed, random: rand.New(rand.NewPCG(seed, 0)), length: n}
}

// Skip advances to the next case, and reports whether the loop should leave that case out.
func (s *Sample) Skip() bool {
	if s.position == 0 {
		s.chosen = s.random.IntN(s.length)
	}

	skip := s.position != s.chosen
	s.position = (s.position + 1) % s.length
	return skip
}
