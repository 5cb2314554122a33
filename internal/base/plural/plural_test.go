// SPDX-License-Identifier: Apache-2.0

package plural

import (
	"testing"
	"time"
)

func TestOnlyOneIsSingular(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ got, want string }{
		{Noun(1, "topic"), "topic"},
		{Noun(2, "topic"), "topics"},
		{Count(0, "topic"), "0 topics"},
		{Count(1, "topic"), "1 topic"},
		{Count(1000, "record"), "1000 records"},
		{Count(72*time.Hour/time.Hour, "hour"), "72 hours"},
		{Phrase(1, "topic is", "topics are"), "1 topic is"},
		{Phrase(3, "topic is", "topics are"), "3 topics are"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
