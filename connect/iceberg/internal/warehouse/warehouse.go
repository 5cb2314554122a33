// SPDX-License-Identifier: Apache-2.0

// Package warehouse opens the stores that tiered storage has as storage for tables.
package warehouse

import (
	"cmp"
	"context"
	"net"
	"time"

	"gregor/connect/iceberg/internal/catalog"
	"gregor/internal/base/objstore"
	"gregor/internal/cloudstore"
	"gregor/internal/cloudstore/storehttp"
	"gregor/internal/config"
)

// Dial makes a connection.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// Open returns the storage that settings name. It sends no request. For a directory, allow is asked before each file is
// read, written or listed. For a service, dial makes all connections. Both may be nil.
func Open(c config.ObjectStore, allow func(path string) error, dial Dial) (catalog.Storage, error) {
	if c.Directory != "" {
		return catalog.InDirectory(c.Directory, allow)
	}

	transport, err := storehttp.NewTransport(c)
	if err != nil {
		return catalog.Storage{}, err
	}
	if dial != nil {
		transport.DialContext = dial
	}
	store, err := cloudstore.OpenConditional(c, transport)
	if err != nil {
		return catalog.Storage{}, err
	}

	timeout := cmp.Or(c.Timeout, time.Minute)
	return catalog.Storage{
		Store: objstore.WithTimeout(store, timeout), Root: store.HadoopURI(), Creator: timedCreator{store, timeout},
		OnClose: transport.CloseIdleConnections,
	}, nil
}

type timedCreator struct {
	catalog.Creator
	timeout time.Duration
}

func (t timedCreator) Create(ctx context.Context, key string, content []byte) error {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	return t.Creator.Create(ctx, key, content)
}
