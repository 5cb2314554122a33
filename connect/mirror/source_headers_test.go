// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestStoredConditionsAreNotCopied(t *testing.T) {
	got := headersOf(&kgo.Record{Headers: []kgo.RecordHeader{{Key: "gregor.expect"}, {Key: "trace"}, {Key: "gregor.together"}}})
	if len(got) != 1 || got[0].Key != "trace" {
		t.Errorf("got %v, want only the header trace", got)
	}
}
