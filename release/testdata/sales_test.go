// SPDX-License-Identifier: Apache-2.0

package sales

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"gregor/streams"
	"gregor/streams/streamstest"
)

// check-module puts these tests beside the code of the guide's page on rollups.

const days = 2

var midnight = time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)

// salesAt returns the sales of a minute by shop. The shops open and close at different hours, so some tasks are quiet for long.
func salesAt(minute int) map[string]Sale {
	sales := map[string]Sale{}
	for shop := range 6 {
		if hour := minute / 60 % 24; hour >= 2*shop && hour < 19+shop && minute%(shop+2) == 0 {
			sales[fmt.Sprint("shop-", shop)] = Sale{Product: fmt.Sprint("product-", minute*minute%(11+shop)), Cents: int64(100 + minute%7)}
		}
	}
	return sales
}

func eachSale(visit func(at time.Time, s Sale)) {
	for minute := range days * 24 * 60 {
		for _, s := range salesAt(minute) {
			visit(midnight.Add(time.Duration(minute)*time.Minute), s)
		}
	}
}

// expect compares the results of a topology with those wanted, live and as a backlog.
func expect[V any](t *testing.T, topology func() *streams.Topology, topic string, want map[string]V) {
	for _, backlog := range []bool{false, true} {
		config := streamstest.Config{Partitions: 4, Seed: 1, Start: midnight, CloseIdleAfter: time.Minute}
		if backlog {
			config.Start = midnight.AddDate(0, 0, days)
		}
		d := streamstest.NewWith(t, topology(), config)
		trade := func() {
			for minute := range days * 24 * 60 {
				sales := salesAt(minute)
				for _, shop := range slices.Sorted(maps.Keys(sales)) {
					streamstest.Topic[string, Sale](d, "sales").SendAt(midnight.Add(time.Duration(minute)*time.Minute), shop, sales[shop])
				}
				if !backlog {
					d.Advance(time.Minute)
				}
			}
		}
		if backlog {
			d.Backlog(trade)
		} else {
			trade()
		}
		for range 3 * 60 {
			d.Advance(time.Minute)
		}

		got := streamstest.Latest[string, V](d, topic)
		if !reflect.DeepEqual(got, want) {
			t.Errorf("backlog=%v, dropped %v:\n got %v\nwant %v", backlog, d.Dropped(), got, want)
		}
	}
}

func TestRollup(t *testing.T) {
	cents := map[string]int64{}
	eachSale(func(at time.Time, s Sale) { cents[at.Format(time.DateOnly)] += s.Cents })

	want := map[string][]byte{}
	for day, total := range cents {
		want[day] = fmt.Append(nil, total)
	}
	expect(t, Rollup, "daily-revenue", want)
}

func TestTopThree(t *testing.T) {
	counts := map[string]map[string]int64{}
	eachSale(func(at time.Time, s Sale) {
		hour := at.Truncate(time.Hour).Format(time.RFC3339)
		if counts[hour] == nil {
			counts[hour] = map[string]int64{}
		}
		counts[hour][s.Product]++
	})

	want := map[string][]Rank{}
	for hour, sales := range counts {
		products := slices.Sorted(maps.Keys(sales))
		slices.SortStableFunc(products, func(a, b string) int { return cmp.Compare(sales[b], sales[a]) })
		for _, product := range products[:min(len(products), 3)] {
			want[hour] = append(want[hour], Rank{product, sales[product]})
		}
	}
	expect(t, TopThree, "bestsellers", want)
}
