// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
)

const (
	eventsPerEntity = 20
	none            = -1 // the last position of an entity without events
)

var (
	errConflict = errors.New("conflict")
	eventValue  = randomBytes(200)
)

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // It cannot fail.
	return b
}

func appendKey(b []byte, entity int) []byte {
	return strconv.AppendInt(b, 100_000_000+int64(entity), 10)
}

func keyOf(entity int) string { return string(appendKey(nil, entity)) }

// scatter returns the entity of each event, in random order.
func scatter(events int) []int {
	order := rand.New(rand.NewPCG(1, 1)).Perm(events)
	for i := range order {
		order[i] /= eventsPerEntity
	}
	return order
}

// rotate returns the entity of each event if the entities take turns.
func rotate(events int) []int {
	order := make([]int, events)
	for i := range order {
		order[i] = i % (events / eventsPerEntity)
	}
	return order
}

// anyOf returns a source of random entities below n.
func anyOf(n int) func() int {
	random := rand.New(rand.NewPCG(2, 2))
	return func() int { return random.IntN(n) }
}

// countFrom returns a source of entities that never repeats one.
func countFrom(next int) func() int {
	return func() int {
		next++
		return next - 1
	}
}

func checkCount(got, want int, err error) error {
	if err == nil && got != want {
		return fmt.Errorf("a read has returned %d events, want %d", got, want)
	}
	return err
}

// writer makes conditional appends, and remembers the position of each entity's last event as an application's cache would.
type writer struct {
	last        map[int]int64
	appendAfter func(entity int, last int64) (int64, error)
}

// lastPositions returns where each entity has its last event, if the events are numbered from 0.
func lastPositions(order []int) map[int]int64 {
	last := map[int]int64{}
	for position, entity := range order {
		last[entity] = int64(position)
	}
	return last
}

// to returns an operation that appends to the next entity.
func (w writer) to(next func() int) func() error {
	return func() (err error) {
		entity := next()
		last, exists := w.last[entity]
		if !exists {
			last = none
		}
		w.last[entity], err = w.appendAfter(entity, last)
		return err
	}
}

// checkConditions fails for a system that ignores conditions, which would look fast. The writer must know entity 0.
func (w writer) checkConditions() error {
	stale := w.last[0]
	if err := w.to(countFrom(0))(); err != nil {
		return err
	}
	for _, last := range []int64{none, stale} {
		if _, err := w.appendAfter(0, last); !errors.Is(err, errConflict) {
			return errors.Join(fmt.Errorf("an append that falsely expects position %d has caused no conflict", last), err)
		}
	}
	return nil
}
