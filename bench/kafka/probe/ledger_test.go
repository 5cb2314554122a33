// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const ms = time.Millisecond

func ledgerOf(records int) *ledger {
	l := &ledger{interval: 10 * ms}
	for range records {
		l.add()
	}
	return l
}

func TestARecordCountsFromWhenItWasDue(t *testing.T) {
	// A stall holds up five records, which are due at 0 to 40 ms. The consumer later reads them again.
	l := ledgerOf(5)
	for number := range 5 {
		l.acknowledge(number, 100*ms)
		for _, at := range []time.Duration{101 * ms, 900 * ms} {
			if err := l.receive(number, at); err != nil {
				t.Fatal(err)
			}
		}
	}

	got := l.between(5*ms, 30*ms)
	if want := []time.Duration{90 * ms, 80 * ms}; !slices.Equal(got.Acknowledged, want) {
		t.Errorf("acknowledged after %v, want %v", got.Acknowledged, want)
	}
	if want := []time.Duration{91 * ms, 81 * ms}; !slices.Equal(got.Read, want) {
		t.Errorf("read after %v, want %v", got.Read, want)
	}
}

func TestAMissingRecordIsAnError(t *testing.T) {
	l := ledgerOf(3)
	expect := func(err error, want string) {
		t.Helper()
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("error = %v, want one with %q", err, want)
		}
	}
	for _, number := range []int{0, 2} {
		l.acknowledge(number, time.Second)
		expect(l.receive(number, time.Second), "<nil>")
	}

	expect(l.checkArrived(1), "<nil>")
	expect(l.checkArrived(3), "record 1 is not acknowledged")
	l.acknowledge(1, time.Second)
	expect(l.checkArrived(3), "record 1 was acknowledged, but")
	expect(l.receive(1, time.Second), "<nil>")
	expect(l.checkArrived(3), "<nil>")
	expect(l.checkArrived(4), "record 3 is not acknowledged")
	expect(l.receive(3, time.Second), "never sent")
}
