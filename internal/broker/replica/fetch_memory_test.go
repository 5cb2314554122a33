// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"testing"

	"gregor/internal/testing/assert"
)

func TestAnswerSize(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		maxTotal        int
		share, fetchers int64
		want            int
	}{
		{maxTotal: defaultMaxTotal, share: 800 << 20, fetchers: 20, want: defaultMaxTotal},
		{maxTotal: defaultMaxTotal, share: 12 << 20, fetchers: 4, want: 3 << 20},
		{maxTotal: defaultMaxTotal, share: 12 << 20, fetchers: 100, want: 1 << 20},
		{maxTotal: 50 << 20, share: 12 << 20, fetchers: 100, want: 50 << 20},
	} {
		assert.Equal(t, fmt.Sprintf("%+v", c), answerSize(c.maxTotal, c.share, c.fetchers), c.want)
	}
}
