// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// setting is a number among a Java client's properties: what Java takes, and
// what it does to the client. Where franz-go takes less than Java, use brings
// the value into franz-go's range: a client that waits a little shorter or asks
// for a little less works as well, one that refuses a valid file does not.
type setting struct {
	name     string
	min, max int64 // Java's range
	use      func(int64)
}

// Java's types of numbers, and the marks of "no limit" in its ranges.
const (
	anyInt = math.MaxInt32
	anyLng = math.MaxInt64
)

// The ranges of franz-go that are narrower than Java's (kgo/config.go,
// validate).
//
// Differs from Kafka: records wait for others a minute at most, metadata is
// read again after an hour at most, and a broker answers a fetch after 10 ms at
// the soonest.
const (
	batchLeast     = 512
	batchMost      = 1 << 30
	readMost       = 1 << 30
	fetchMost      = 1 << 29 // an answer is larger than what was asked for, by a batch at most
	fetchWaitLeast = 10 * time.Millisecond
	lingerMost     = time.Minute
	ageLeast       = 10 * time.Millisecond
	ageMost        = time.Hour
	timeoutLeast   = 100 * time.Millisecond
	deliveryLeast  = time.Second
	idMost         = 256
	rackMost       = 512
)

// millisBetween is v milliseconds, or the nearer end of a range.
func millisBetween(v int64, least, most time.Duration) time.Duration {
	if v > most.Milliseconds() {
		return most
	}
	return max(time.Duration(v)*time.Millisecond, least)
}

// apply uses the settings that are given, and refuses what Java refuses.
func (p Properties) apply(list []setting) error {
	for _, s := range list {
		text, set := p[s.name]
		if !set {
			continue
		}
		v, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
		switch {
		case err != nil && s.max == anyLng:
			return fmt.Errorf("Invalid value %s for configuration %s: Not a number of type LONG", text, s.name)
		case err != nil || v > s.max || (v < math.MinInt32 && s.max == anyInt):
			return fmt.Errorf("Invalid value %s for configuration %s: Not a number of type INT", text, s.name)
		case v < s.min:
			return fmt.Errorf("Invalid value %d for configuration %s: Value must be at least %d", v, s.name, s.min)
		}
		s.use(v)
	}
	return nil
}
