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
	for founding, wantRefusal := range map[int64]bool{0: false, 200: false, 100: true} {
		request := Handshake{Node: 2, Cluster: "c", Founding: founding}.Append(nil)
		assert.Equal(t, "the format of a request, which 0.10 reads", request[0], 0)
		a := assert.Must(Decode(d.Answer(assert.Must(Decode(request))).AppendAnswer(nil)))
		if a.Founding != 200 || strings.Contains(a.Refusal, "incarnation 200") != wantRefusal {
			t.Errorf("incarnation %d gets incarnation %d and the refusal %q, want 200 and a refusal: %t", founding, a.Founding, a.Refusal, wantRefusal)
		}
	}
}
