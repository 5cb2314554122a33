// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"io"
	"strings"
	"testing"
	"time"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/testing/assert"
)

func TestTheDateFormatOfAPerformanceTest(t *testing.T) {
	t.Parallel()
	parse := func(pattern string) (*perfFlags, error) {
		f := newPerfFlags(&Env{Out: io.Discard}, java.NewOptions(""), "readers")
		return f, f.parse(append(strings.Fields("--bootstrap-server b --topic t --num-records 1 --date-format"), pattern), f.topic)
	}

	at := time.Date(2026, 11, 21, 8, 16, 6, 484e6, time.UTC)
	for pattern, want := range map[string]string{
		"yyyy-MM-dd HH:mm:ss:SSS 'at'": "2026-11-21 08:16:06:484 at",
		"EEEE D, h 'o''clock'":         "Saturday 325, 8 o'clock",
		"ss.SSSSSS":                    "06.000484",
		"yyyy-MM-ddTHH":                "2026-11-21T08",
	} {
		f, err := parse(pattern)
		assert.NoError(t, err)
		assert.Equal(t, pattern, f.dates.Format(at), want)
	}

	if _, err := parse("HH 'at"); err == nil || !strings.Contains(err.Error(), "a quote is not closed") {
		t.Errorf("an open quote: got %v, want a refusal that names it", err)
	}
}
