// SPDX-License-Identifier: Apache-2.0

package quota

import (
	"bufio"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
	"time"
)

// TestKafkasNumbers replays what Kafka's own classes measured. testdata/Rates.java wrote the file.
func TestKafkasNumbers(t *testing.T) {
	t.Parallel()
	f, err := os.Open("testdata/kafka-4.4.txt")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var w Window
	var limit float64
	var rate Rate
	var bucket Bucket
	lines := 0
	for s := bufio.NewScanner(f); s.Scan(); lines++ {
		if rest, ok := strings.CutPrefix(s.Text(), "window "); ok {
			var seconds int
			if _, err := fmt.Sscan(rest, &w.Samples, &seconds, &limit); err != nil {
				t.Fatal(err)
			}
			w.Size, rate, bucket = time.Duration(seconds)*time.Second, Rate{}, Bucket{}
			continue
		}
		var now, rateWait, bucketWait int64
		var value, wantRate, wantTokens float64
		if _, err := fmt.Sscan(s.Text(), &now, &value, &wantRate, &rateWait, &wantTokens, &bucketWait); err != nil {
			t.Fatal(err)
		}
		rate.Record(w, value, now)
		if got := rate.Throttle(w, limit, now).Milliseconds(); got != rateWait {
			t.Errorf("line %d: wait %d ms for the rate, Kafka %d", lines+1, got, rateWait)
		}
		if got := rate.Measure(w, now); math.Abs(got-wantRate) > 1e-6 {
			t.Errorf("line %d: rate %v, Kafka %v", lines+1, got, wantRate)
		}
		bucket.Take(w, limit, value, now)
		if got := bucket.Throttle(w, limit, now).Milliseconds(); got != bucketWait {
			t.Errorf("line %d: wait %d ms for tokens, Kafka %d", lines+1, got, bucketWait)
		}
		if got := bucket.Tokens(w, limit, now); math.Abs(got-wantTokens) > 1e-6 {
			t.Errorf("line %d: %v tokens, Kafka %v", lines+1, got, wantTokens)
		}
	}
	if lines < 200 {
		t.Errorf("the file has %d lines", lines)
	}
}

// A first request of 15 MB with a quota of 1 MB/s waits until the average over 15 s is 1 MB/s.
func TestFirstRequest(t *testing.T) {
	t.Parallel()
	var r Rate
	r.Record(DefaultWindow, 15e6, 0)
	if got := r.Throttle(DefaultWindow, 1e6, 0); got != 5*time.Second {
		t.Errorf("wait %v, want 5s", got)
	}
	r.Record(DefaultWindow, -15e6, 0)
	if got := r.Throttle(DefaultWindow, 1e6, 0); got != 0 {
		t.Errorf("wait %v after the request was taken back", got)
	}
}
