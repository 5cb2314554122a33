// SPDX-License-Identifier: Apache-2.0

package discovery

import (
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestFoundingsInHandshakes(t *testing.T) {
	t.Parallel()
	d := New(Config{Node: 1, Cluster: "c", Founding: func() int64 { return 200 }})
	exchange := func(asked Handshake) (format byte, _ Handshake) {
		request := asked.Append(nil)
		assert.Equal(t, "format of a request, which earlier releases read", request[0], 0)
		answer := d.Answer(assert.Must(Decode(request))).AppendAnswer(nil)
		return answer[0], assert.Must(Decode(answer))
	}

	format, a := exchange(Handshake{Node: 2, Cluster: "c"})
	if format != 0 || a.Refusal != "" {
		t.Errorf("an earlier release gets format %d and the refusal %q, want 0 and none", format, a.Refusal)
	}
	for founding, wantRefusal := range map[int64]bool{0: false, 200: false, 100: true} {
		_, a := exchange(Handshake{Node: 2, Cluster: "c", KnowsFoundings: true, Founding: founding})
		if a.Founding != 200 || strings.Contains(a.Refusal, "incarnation 200") != wantRefusal {
			t.Errorf("incarnation %d gets incarnation %d and the refusal %q, want 200 and a refusal: %t", founding, a.Founding, a.Refusal, wantRefusal)
		}
	}
}
