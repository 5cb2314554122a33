// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"sync"

	"gregor/internal/base/objstore"
)

// InMemory returns a storage for tests. The store's faults apply to its Creator too, as one get and one put.
func InMemory(store *objstore.Memory) Storage {
	return Storage{Store: store, Root: "memory:///", Creator: &memoryCreator{store: store}}
}

type memoryCreator struct {
	mu    sync.Mutex
	store *objstore.Memory
}

func (c *memoryCreator) Create(ctx context.Context, key string, content []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	body, err := c.store.Get(ctx, key, 0, 0)
	if err == nil {
		return errors.Join(fs.ErrExist, body.Close())
	}
	if !errors.Is(err, objstore.ErrNotFound) {
		return err
	}
	return c.store.Put(ctx, key, bytes.NewReader(content))
}
