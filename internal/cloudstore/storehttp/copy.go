// SPDX-License-Identifier: Apache-2.0

package storehttp

import (
	"context"

	"gregor/internal/base/objstore"
)

// CopyThrough copies an object by reading and writing it.
func CopyThrough(ctx context.Context, s objstore.Store, from, to string) error {
	content, err := s.Get(ctx, from, 0, -1)
	if err != nil {
		return err
	}
	defer content.Close()
	return s.Put(ctx, to, content)
}
