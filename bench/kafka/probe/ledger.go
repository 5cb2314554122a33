// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"fmt"
	"time"
)

// Latencies has a value for each record of a period. Each counts from when its record was due.
type Latencies struct {
	Acknowledged, Read []time.Duration
}

// pending is the latency of a record that is still under way.
const pending time.Duration = -1

// ledger has the latencies of all records by their numbers. Its times count from when record 0 was due.
type ledger struct {
	interval time.Duration // This is the time between two records.
	all      Latencies
	arrived  int // All records below this number are acknowledged and read.
}

func (l *ledger) due(number int) time.Duration { return time.Duration(number) * l.interval }

// dueBefore returns how many records are due before a time.
func (l *ledger) dueBefore(at time.Duration) int { return int((at + l.interval - 1) / l.interval) }

func (l *ledger) sent() int { return len(l.all.Read) }

// add notes that the next record is being sent.
func (l *ledger) add() {
	l.all.Acknowledged = append(l.all.Acknowledged, pending)
	l.all.Read = append(l.all.Read, pending)
}

func (l *ledger) acknowledge(number int, at time.Duration) {
	l.all.Acknowledged[number] = at - l.due(number)
}

// receive counts a record's first arrival. A consumer that has rejoined its group may read records again.
func (l *ledger) receive(number int, at time.Duration) error {
	if number < 0 || number >= l.sent() {
		return fmt.Errorf("the consumer has read record %d, which was never sent", number)
	}
	if l.all.Read[number] == pending {
		l.all.Read[number] = at - l.due(number)
	}
	return nil
}

// checkArrived fails unless the first count records are acknowledged and read.
func (l *ledger) checkArrived(count int) error {
	for ; l.arrived < count; l.arrived++ {
		switch {
		case l.arrived >= l.sent() || l.all.Acknowledged[l.arrived] == pending:
			return fmt.Errorf("record %d is not acknowledged", l.arrived)
		case l.all.Read[l.arrived] == pending:
			return fmt.Errorf("record %d was acknowledged, but the consumer has not received it", l.arrived)
		}
	}
	return nil
}

// between returns the latencies of the records that were due in a period, however late they were sent. All must have arrived.
func (l *ledger) between(from, to time.Duration) Latencies {
	var period Latencies
	first, end := l.dueBefore(from), l.dueBefore(to)
	period.Acknowledged = append(period.Acknowledged, l.all.Acknowledged[first:end]...)
	period.Read = append(period.Read, l.all.Read[first:end]...)
	return period
}
