// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"
	"testing"

	"gregor/internal/testing/assert"
)

func TestOnlyAJavaThatWarnsGetsTheAccessOptions(t *testing.T) {
	for release, want := range map[int]int{17: 0, 21: 0, 24: 2, 25: 2} {
		assert.Equal(t, fmt.Sprint("the number of options for Java ", release), len(accessOptions(release)), want)
	}
}
