// SPDX-License-Identifier: Apache-2.0

// Package warehouse opens the stores that tiered storage has as storage for tables.
package warehouse

import (
	"errors"

	"gregor/connect/iceberg/internal/catalog"
	"gregor/internal/config"
)

// Open returns the storage that settings name. It sends no request. For a directory, allow is asked before each file is
// read, written or listed, and may be nil.
func Open(c config.ObjectStore, allow func(path string) error) (catalog.Storage, error) {
	return catalog.Storage{}, errors.ErrUnsupported
}
