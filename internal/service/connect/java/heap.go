// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"

	"gregor/internal/base/memory"
)

// usualHeap is a maximum: Java begins with a small part of its container's memory, and takes more as the connectors need it.
// A lower one in a small container would end connectors that fit into it.
const usualHeap = 512 << 20

// heapOption returns the default size of the child's heap. The operator's options follow it, and so replace it.
//
// A large share is not all heap, because a Java process needs much memory beside it.
func heapOption(b *memory.Budget) string {
	const roundUp = 1<<20 - 1
	heap := max(usualHeap, b.Share(memory.Java)/2)
	return fmt.Sprintf("-Xmx%dm", (heap+roundUp)>>20)
}
