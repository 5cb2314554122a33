// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/base/memory"
	"gregor/internal/testing/assert"
)

func TestTheHeapFollowsTheLimit(t *testing.T) {
	for limitMiB, want := range map[int64]string{
		384: "-Xmx128m", 1 << 10: "-Xmx256m", 2 << 10: "-Xmx512m", 4 << 10: "-Xmx512m", 16 << 10: "-Xmx2048m",
	} {
		assert.Equal(t, fmt.Sprint("the heap in ", limitMiB, " MiB"), assert.Must(heapOption(memory.New(limitMiB<<20), "")), want)
	}
}

func TestAWorkerThatCannotFitStartsOnlyOnRequest(t *testing.T) {
	if _, err := heapOption(memory.New(256<<20), "-Dx=y"); err == nil || !strings.Contains(err.Error(), "256 MiB") {
		t.Errorf("without -Xmx: %v, want an error that names the limit", err)
	}
	_, err := heapOption(memory.New(256<<20), "-Xmx96m")
	assert.NoError(t, err)
}
