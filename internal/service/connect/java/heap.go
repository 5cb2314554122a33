// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"
	"strings"

	"gregor/internal/base/memory"
)

const (
	usualHeap = 512 << 20
	// minHeap is what Kafka's worker needs to start.
	minHeap = 128 << 20
	// minLimit holds the least heap, the rest of a Java process and a node. With less, the kernel would kill one of them.
	minLimit = 384 << 20
)

// heapOption returns the default size of the child's heap. The operator's options follow it, and so replace it.
//
// A large share is not all heap, because a Java process needs much memory beside it.
func heapOption(b *memory.Budget, options string) (string, error) {
	if b.Limit() < minLimit && !strings.Contains(options, "-Xmx") {
		return "", fmt.Errorf("a Java worker does not fit into the memory limit of %d MiB. Give this process at least %d MiB, or set -Xmx in %s",
			b.Limit()>>20, minLimit>>20, optionsSetting)
	}

	const roundUp = 1<<20 - 1
	share := b.Share(memory.Java)
	heap := max(minHeap, min(share, usualHeap), share/2)
	return fmt.Sprintf("-Xmx%dm", (heap+roundUp)>>20), nil
}
