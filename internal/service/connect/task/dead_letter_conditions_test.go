// SPDX-License-Identifier: Apache-2.0

package task

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

// Kafka and older releases store the headers of conditions, and a broker would refuse a copy that has them.
func TestStoredConditionsAreNotCopied(t *testing.T) {
	stored := &kgo.Record{Headers: []kgo.RecordHeader{{Key: "region"}, {Key: "gregor.expect"}, {Key: "gregor.together"}}}

	dead := (&attempt{configured: &configured{}}).deadLetter(letter{record: stored}, nil)
	assert.Equal(t, "the headers of the dead letter", dead.Headers, stored.Headers[:1])

	replayed := assert.Must((&replay{configured: &configured{}}).restore(stored))
	assert.Equal(t, "the headers of the replayed record", replayed.Headers, stored.Headers[:1])
}
