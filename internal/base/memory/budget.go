// SPDX-License-Identifier: Apache-2.0

// Package memory divides the memory of the process among its uses. docs/architecture/memory.md has the rules.
package memory

import (
	"context"
	"sync"
	"sync/atomic"
)

// A Source tells where a limit comes from.
type Source string

const (
	FromSetting Source = "gregor.memory.bytes"
	FromCgroup  Source = "cgroup"
	FromMachine Source = "machine"
	// Assumed means that the system does not tell its memory.
	Assumed Source = "assumed"
)

// assumedLimit is the limit whose source is Assumed.
const assumedLimit = 4 << 30

// A Budget is the memory that a process may use, and what each use holds of it. It is safe for concurrent use.
//
// It has no goroutine and no timer, so synctest bubbles can share one as long as nothing waits in it. A test that makes
// work wait needs a budget of its own.
type Budget struct {
	division atomic.Pointer[division]
	accounts map[Use]*account // The map does not change after New.

	// mapped is what Map has recorded.
	mapped atomic.Int64
	// kernel has the counters of CountKernel.
	kernel    *account
	collector atomic.Pointer[collector] // It is set while Tune runs.
	isWorker  atomic.Bool
	admission admission
	loans     loans
	meter     meter
}

// A division is a limit with its shares. It is immutable.
type division struct {
	limit  int64
	source Source
	shares map[Use]*Part
}

// An account is what one use holds.
type account struct {
	reserved atomic.Int64
	borrowed atomic.Int64
	refused  atomic.Int64
	waits    waitRecord

	mu       sync.Mutex // It guards counters, and is not held while one is called.
	counters map[*func() int64]struct{}
}

func newAccount() *account { return &account{counters: map[*func() int64]struct{}{}} }

// New returns a budget of limit bytes.
func New(limit int64) *Budget { return newBudget(limit, FromSetting) }

// NewWithUsage returns a budget that takes the result of inUse for the memory of the process, so that a test decides what can be
// borrowed. Loans notice a change of the result within 50 ms.
func NewWithUsage(limit int64, inUse func() int64) *Budget {
	b := New(limit)
	b.meter = givenMeter(inUse)
	return b
}

func newBudget(limit int64, source Source) *Budget {
	b := &Budget{accounts: map[Use]*account{}, kernel: newAccount(), meter: runtimeMeter{}}
	for _, use := range Uses() {
		b.accounts[use] = newAccount()
	}
	b.divide(limit, source)
	return b
}

func (b *Budget) divide(limit int64, source Source) {
	d := &division{limit: limit, source: source, shares: map[Use]*Part{}}
	for _, use := range Uses() {
		d.shares[use] = b.NewPart(use, use.ShareOf(limit))
	}
	b.division.Store(d)
}

var process atomic.Pointer[Budget]

// Process returns the budget of this process, which all its nodes and services share. Until SetLimit, its limit is SystemLimit.
func Process() *Budget {
	if process.Load() == nil {
		process.CompareAndSwap(nil, newBudget(SystemLimit()))
	}
	return process.Load()
}

// SetProcess replaces the budget of this process. It is called before anything has been sized by the former one.
func SetProcess(b *Budget) { process.Store(b) }

// SetLimit applies gregor.memory.bytes. Pools that exist keep their sizes, and work that has reserved or waits stays under the
// former limit.
func (b *Budget) SetLimit(limit int64) {
	if d := b.division.Load(); d.limit == limit && d.source == FromSetting {
		return
	}

	b.divide(limit, FromSetting)
	b.admission.credit.Store(0)
	b.retune()
}

// Limit returns the bytes that the process may use for everything.
func (b *Budget) Limit() int64 { return b.division.Load().limit }

// Source tells where the limit comes from.
func (b *Budget) Source() Source { return b.division.Load().source }

// Share returns the bytes that a use may hold, or 0 if it has no share.
func (b *Budget) Share(use Use) int64 { return use.ShareOf(b.Limit()) }

// PartOf returns the whole share of a use as a Part, for work that resizes its reservation.
func (b *Budget) PartOf(use Use) *Part { return b.division.Load().shares[use] }

// Reserve waits until the share of a use, or a loan, has room for n bytes. It returns the function that releases them, whose calls
// after the first do nothing. Part has the rules.
func (b *Budget) Reserve(ctx context.Context, use Use, n int64) (release func(), err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	r, err := b.PartOf(use).Reserve(ctx, n)
	if err != nil {
		return nil, err
	}
	return sync.OnceFunc(r.Release), nil
}

// TryReserve is Reserve for work that does not wait. While other work waits, it can only get a loan.
func (b *Budget) TryReserve(use Use, n int64) (release func(), ok bool) {
	r, ok := b.PartOf(use).TryReserve(n)
	if !ok {
		return nil, false
	}
	return sync.OnceFunc(r.Release), true
}

// Count adds what held returns to the bytes of a use, until stop is called. It is for memory that is not reserved.
//
// Admit calls the counters of Tails and Java, so these must take no lock that a caller of Admit may hold.
func (b *Budget) Count(use Use, held func() int64) (stop func()) { return b.accounts[use].count(held) }

// CountKernel is Count for memory that the kernel holds for the process and cannot reclaim, such as that of sockets. It belongs to
// no use. Admit calls held.
func (b *Budget) CountKernel(held func() int64) (stop func()) { return b.kernel.count(held) }

func (a *account) count(held func() int64) (stop func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.counters[&held] = struct{}{}
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.counters, &held)
	}
}

func (a *account) held() int64 {
	a.mu.Lock()
	counters := make([]func() int64, 0, len(a.counters))
	for count := range a.counters {
		counters = append(counters, *count)
	}
	a.mu.Unlock()

	n := a.reserved.Load()
	for _, count := range counters {
		n += count()
	}
	return n
}

// Held returns the bytes that each use holds now.
func (b *Budget) Held() map[Use]int64 {
	held := map[Use]int64{}
	for use, a := range b.accounts {
		held[use] = a.held()
	}
	return held
}

// Refused returns how often Admit has refused a use.
func (b *Budget) Refused(use Use) int64 { return b.accounts[use].refused.Load() }

// Map records n bytes that the caller is about to map outside Go's heap, until unmap is called. The heap makes room for them.
// They belong to no use by this call.
func (b *Budget) Map(n int64) (unmap func()) {
	b.mapped.Add(n)
	b.retune()
	return sync.OnceFunc(func() {
		b.mapped.Add(-n)
		b.retune()
	})
}

// outside returns the memory under the limit that Go's runtime does not count.
func (b *Budget) outside(r reading) int64 {
	declared := b.mapped.Load() + b.accounts[Tails].held()
	return max(declared, r.anonymous-r.total) + b.accounts[Java].held() + b.kernel.held()
}
