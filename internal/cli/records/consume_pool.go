// SPDX-License-Identifier: Apache-2.0

package records

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// recordPool lets a client decode a batch into the records of an earlier one. A kgo.Record is larger than most lines, so these
// would be most of a consumer's garbage. A batch returns to the pool when all its records have been recycled.
type recordPool struct{ batches sync.Pool }

// GetRecords implements kgo.PoolRecords.
func (p *recordPool) GetRecords(n int) []kgo.Record {
	if records, found := p.batches.Get().(*[]kgo.Record); found && cap(*records) >= n {
		return *records
	}
	return make([]kgo.Record, n, n+n/8) // The batches of a producer differ a little in their number of records.
}

// PutRecords implements kgo.PoolRecords.
func (p *recordPool) PutRecords(records []kgo.Record) { p.batches.Put(&records) }
