// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"

	"gregor/internal/base/memory"
)

// tuneMemory keeps the garbage collector within the memory limit of the process until ctx ends.
func tuneMemory(ctx context.Context) { memory.Process().Tune(ctx) }
