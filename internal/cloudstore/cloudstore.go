// SPDX-License-Identifier: Apache-2.0

// Package cloudstore opens the object stores that are reached over HTTP. Programs that embed a broker do not link it.
package cloudstore

import (
	"gregor/internal/base/objstore"
	"gregor/internal/cloudstore/azure"
	"gregor/internal/cloudstore/s3"
	"gregor/internal/config"
)

// Open returns the store that settings name. It sends no request.
func Open(c config.ObjectStore) (objstore.Store, error) {
	if c.Service == config.ServiceAzure {
		return azure.Open(c)
	}
	return s3.Open(c)
}
