// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"

	"gregor/bench/kafka/report"
)

const (
	progress = "400 records sent, 80.0 records/sec (0.08 MB/sec), 3.0 ms avg latency, 9.0 ms max latency.\n"
	fast     = "1000 records sent, 2000.000000 records/sec (1.91 MB/sec), 4.10 ms avg latency, 30.00 ms max latency, 5 ms 50th, 8 ms 95th, 11 ms 99th, 29 ms 99.9th.\n"
	slow     = "1000 records sent, 500.000000 records/sec (0.48 MB/sec), 3.10 ms avg latency, 21.00 ms max latency, 3 ms 50th, 9 ms 95th, 14 ms 99th, 20 ms 99.9th.\n"
	header   = "start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec\n"
	consumed = "2026-01-02 03:04:05:000, 2026-01-02 03:04:07:000, 0.9537, 0.4768, 1000, 500.0000, 250, 1750, 0.5450, 571.4286\n"
)

func TestParseProducers(t *testing.T) {
	load, err := parseProducers(header+progress+fast+slow+consumed, 2, 1000)
	if err != nil {
		t.Fatal(err)
	}
	if load.Records != 2000 || load.Seconds != 2 {
		t.Errorf("load = %d records in %g s, want 2000 in 2 s", load.Records, load.Seconds)
	}
	if want := (report.Percentiles{P50: 5, P99: 14, P999: 29}); *load.Latency != want {
		t.Errorf("latency = %v, want %v", *load.Latency, want)
	}
}

func TestSteadyStateIsApartFromTheTotal(t *testing.T) {
	const steady = "800 steady state records sent, 2000.000000 records/sec (1.91 MB/sec), 2.10 ms avg latency, 9.00 ms max latency, 2 ms 50th, 4 ms 95th, 6 ms 99th, 8 ms 99.9th.\n"
	if _, err := parseProducers(fast+steady, 1, 1000); err != nil {
		t.Errorf("the total: %v, want one of 1000 records", err)
	}
	got, err := parseSteadyState(progress + fast + steady)
	if want := (report.Percentiles{P50: 2, P99: 6, P999: 8}); err != nil || *got != want {
		t.Errorf("latency = %v, %v, want %v", got, err, want)
	}
}

func TestParseConsumer(t *testing.T) {
	got, err := parseConsumers(header+fast+consumed, 1, 1000, 1000)
	if want := (consumerTimes{joining: 0.25, fetching: 1.75}); err != nil || got != want {
		t.Errorf("times = %v, %v, want %v", got, err, want)
	}
}

func TestParseRoundTrips(t *testing.T) {
	load, err := parseRoundTrips("0\t12.5\nAvg latency: 0.5000 ms\nPercentiles: 50th = 0, 99th = 1, 99.9th = 12\n", 4000)
	if err != nil || load.Seconds != 2 {
		t.Errorf("seconds = %g, %v, want 2", load.Seconds, err)
	}
}

func TestParseTimings(t *testing.T) {
	load, err := parseTimings("3000 records timed, 1000.000000 records/sec, 0.250000 ms 50th, 1.500000 ms 99th, 4.000000 ms 99.9th.\n")
	if err != nil {
		t.Fatal(err)
	}
	if want := (report.Percentiles{P50: 0.25, P99: 1.5, P999: 4}); load.Records != 3000 || load.Seconds != 3 || *load.Latency != want {
		t.Errorf("load = %v with %v, want 3000 records in 3 s with %v", load, *load.Latency, want)
	}
}

func TestFailedToolGivesNoFigure(t *testing.T) {
	errs := map[string]error{}
	_, errs["a producer has lost a record"] = parseProducers(fast, 1, 1001)
	_, errs["a producer has printed only its progress"] = parseProducers(progress, 1, 400)
	_, errs["one of two producers has no result"] = parseProducers(fast, 2, 1000)
	_, errs["the consumer has timed out"] = parseConsumers(header+consumed, 1, 1001, 1001)
	_, errs["the consumer has read an earlier round's records"] = parseConsumers(header+consumed, 1, 999, 999)
	_, errs["one of two consumers has no result"] = parseConsumers(header+consumed, 2, 1000, 1000)
	_, errs["the consumer has no result"] = parseConsumers(header, 1, 1000, 1000)
	_, errs["the latency tool has no result"] = parseRoundTrips("0\t12.5\n", 10)
	for name, err := range errs {
		if err == nil {
			t.Errorf("%s: no error, want one", name)
		}
	}
}
