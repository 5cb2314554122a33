// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"io"
	"math"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Goal: what Java's clients take, these take. Method: every number at both ends
// of Java's range, and one beyond, against the client's own checks.
func TestJavaRanges(t *testing.T) {
	t.Parallel()
	producer := func(p Properties) ([]kgo.Opt, error) { return p.ProducerOptions(io.Discard, 0) }
	consumer := func(p Properties) ([]kgo.Opt, error) {
		opts, _, err := p.ConsumerOptions(io.Discard)
		return opts, err
	}
	const low = "heartbeat.interval.ms=0" // Java wants it below the session's timeout
	for _, c := range []struct {
		name     string
		min, max int64
		opts     func(Properties) ([]kgo.Opt, error)
		with     string
	}{
		{"default.api.timeout.ms", 0, math.MaxInt32, consumer, ""},
		{"metadata.max.age.ms", 0, math.MaxInt64, consumer, ""},
		{"fetch.max.wait.ms", 0, math.MaxInt32, consumer, ""},
		{"fetch.min.bytes", 0, math.MaxInt32, consumer, ""},
		{"fetch.max.bytes", 0, math.MaxInt32, consumer, ""},
		{"max.partition.fetch.bytes", 0, math.MaxInt32, consumer, ""},
		{"auto.commit.interval.ms", 0, math.MaxInt32, consumer, ""},
		{"session.timeout.ms", math.MinInt32, math.MaxInt32, consumer, low},
		{"heartbeat.interval.ms", math.MinInt32, 44_999, consumer, ""},
		{"batch.size", 0, math.MaxInt32, producer, ""},
		{"max.request.size", 0, math.MaxInt32, producer, ""},
		{"linger.ms", 0, math.MaxInt64, producer, ""},
		{"request.timeout.ms", 0, math.MaxInt32, producer, ""},
		{"delivery.timeout.ms", 0, math.MaxInt32, producer, "request.timeout.ms=0"},
		{"retries", 0, math.MaxInt32, producer, ""},
		{"buffer.memory", 0, math.MaxInt64, producer, ""},
		{"max.block.ms", 0, math.MaxInt64, producer, ""},
		{"max.in.flight.requests.per.connection", 1, math.MaxInt32, producer, "enable.idempotence=false"},
		{"transaction.timeout.ms", math.MinInt32, math.MaxInt32, producer, ""},
	} {
		name, value, _ := strings.Cut(c.with, "=")
		with := func(v string) Properties {
			return Properties{"bootstrap.servers": "b:1", "group.id": "g"}.Merge(Properties{name: value}).Merge(Properties{c.name: v})
		}
		for _, v := range []int64{c.min, c.max} {
			opts, err := c.opts(with(fmt.Sprint(v)))
			if err == nil {
				err = kgo.ValidateOpts(opts...)
			}
			if err != nil {
				t.Errorf("%s=%d: %v", c.name, v, err)
			}
		}
		for _, v := range []string{"x", "99999999999999999999"} {
			if _, err := c.opts(with(v)); err == nil || !strings.Contains(err.Error(), "Not a number of type") {
				t.Errorf("%s=%s: %v", c.name, v, err)
			}
		}
		if c.min >= 0 {
			if _, err := c.opts(with(fmt.Sprint(c.min - 1))); err == nil || !strings.Contains(err.Error(), "Value must be at least") {
				t.Errorf("%s=%d: %v", c.name, c.min-1, err)
			}
		}
	}
	long := strings.Repeat("x", 1000)
	opts, err := consumer(Properties{"bootstrap.servers": "b:1", "client.id": long, "client.rack": long})
	if err == nil {
		err = kgo.ValidateOpts(opts...)
	}
	if err != nil {
		t.Error(err)
	}
	if _, err := producer(Properties{"bootstrap.servers": "b:1", "delivery.timeout.ms": "5000"}); err == nil {
		t.Error("a delivery timeout below that of requests is taken")
	}
}

func TestATransactionalProducerNeedsAPositiveTimeout(t *testing.T) {
	for millis, wantValid := range map[int]bool{math.MinInt32: false, 0: false, 1: true, math.MaxInt32: true} {
		p := Properties{"bootstrap.servers": "b:1", "transactional.id": "t", "transaction.timeout.ms": fmt.Sprint(millis)}
		opts, err := p.ProducerOptions(io.Discard, 0)
		if err == nil {
			err = kgo.ValidateOpts(opts...)
		}
		if (err == nil) != wantValid {
			t.Errorf("transaction.timeout.ms=%d: got %v, want it to be valid: %t", millis, err, wantValid)
		}
	}
}
