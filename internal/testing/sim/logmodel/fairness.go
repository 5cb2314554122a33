// SPDX-License-Identifier: Apache-2.0

package logmodel

import "fmt"

// Fairness checks that a fetch session serves every partition that has records. The zero value is that of a new session.
type Fairness struct {
	// passedOver counts for each partition the responses in a row that had only records of others.
	passedOver map[string]int
}

// patience returns how often a partition may be passed over. Strict turns need one response for each partition, and the rest
// leaves room for priorities.
func patience(partitions int) int { return 4*partitions + 8 }

// Check takes the session's next fetch.
func (s *Fairness) Check(f *Fetch) error {
	served := 0
	for _, p := range f.Parts {
		served = max(served, min(len(p.Batches), 1))
	}

	before := s.passedOver
	s.passedOver = map[string]int{}
	for i := range f.Parts {
		p := &f.Parts[i]
		if len(p.Batches) > 0 || !f.hasRecords(p) {
			continue
		}

		n := before[p.Name] + served
		s.passedOver[p.Name] = n
		if n > patience(len(f.Parts)) {
			return fmt.Errorf("%w: %s has records at offset %d, but %d responses in a row had only those of others", ErrStarved, p.Name, p.Offset, n)
		}
	}
	return nil
}
