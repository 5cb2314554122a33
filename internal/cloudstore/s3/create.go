// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"net/http"

	"github.com/minio/minio-go/v7"

	"gregor/internal/cloudstore/storehttp"
	"gregor/internal/config"
)

// Conditional is the store with conditional writes.
type Conditional struct {
	*store
	settings  config.ObjectStore
	transport http.RoundTripper
}

// OpenConditional is Open with the caller's transport.
func OpenConditional(c config.ObjectStore, transport *http.Transport) (Conditional, error) {
	s, err := openWith(c, transport)
	if err != nil {
		return Conditional{}, err
	}
	return Conditional{s.(*store), c, keepDetails{storehttp.WithProgress(transport)}}, nil
}

// Create writes an object unless it exists, and then returns fs.ErrExist. A store may ignore the condition.
func (s Conditional) Create(ctx context.Context, key string, content []byte) (err error) {
	if s.service == config.ServiceGoogle {
		err = s.createInGoogle(ctx, s.prefix+key, content)
	} else {
		options := s.client.PutOptions()
		options.SetMatchETagExcept("*")
		err = s.client.PutWhole(ctx, s.prefix+key, io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content))), options)
	}

	if minio.ToErrorResponse(err).StatusCode == http.StatusPreconditionFailed {
		err = fs.ErrExist
	}
	return s.explain("create", key, err)
}

// HadoopURI returns the URI of the empty key, as query engines write it.
func (s Conditional) HadoopURI() string { return s.URL("") }
