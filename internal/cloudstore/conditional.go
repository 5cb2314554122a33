// SPDX-License-Identifier: Apache-2.0

package cloudstore

import (
	"context"
	"net/http"

	"gregor/internal/base/objstore"
	"gregor/internal/cloudstore/azure"
	"gregor/internal/cloudstore/s3"
	"gregor/internal/config"
)

// Conditional is a store with what tables of query engines need.
type Conditional interface {
	objstore.Store
	// Create writes an object unless it exists, and then returns fs.ErrExist. Some stores ignore the condition.
	Create(ctx context.Context, key string, content []byte) error
	// HadoopURI returns the URI of the empty key, as query engines write it.
	HadoopURI() string
}

// OpenConditional is Open with a transport that the caller has got from storehttp.NewTransport.
func OpenConditional(c config.ObjectStore, transport *http.Transport) (Conditional, error) {
	if c.Service == config.ServiceAzure {
		return azure.OpenConditional(c, transport)
	}
	return s3.OpenConditional(c, transport)
}
