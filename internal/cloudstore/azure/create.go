// SPDX-License-Identifier: Apache-2.0

package azure

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"

	"gregor/internal/config"
)

// Conditional is the store with conditional writes.
type Conditional struct{ *store }

// OpenConditional is Open with the caller's transport.
func OpenConditional(c config.ObjectStore, transport *http.Transport) (Conditional, error) {
	s, err := openWith(c, transport)
	if err != nil {
		return Conditional{}, err
	}
	return Conditional{s.(*store)}, nil
}

// Create writes an object unless it exists, and then returns fs.ErrExist.
func (s Conditional) Create(ctx context.Context, key string, content []byte) error {
	whole := io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content)))
	ifAbsent := &blob.AccessConditions{ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfNoneMatch: new(azcore.ETagAny)}}
	options := &blockblob.UploadOptions{TransactionalValidation: checksum(whole), AccessConditions: ifAbsent}

	_, err := s.blob(key).Upload(ctx, streaming.NopCloser(whole), options)
	if bloberror.HasCode(err, bloberror.BlobAlreadyExists, bloberror.ConditionNotMet) {
		err = fs.ErrExist
	}
	return s.explain("create", key, err)
}

// HadoopURI returns the URI of the empty key, as query engines write it. It has the account's host, and no signature.
func (s Conditional) HadoopURI() string {
	address, _ := url.Parse(s.client.URL()) // The client was made from it.
	host := strings.Replace(address.Hostname(), ".blob.", ".dfs.", 1)

	// An emulator has the account in the path.
	if account, _, inPath := strings.Cut(strings.Trim(address.Path, "/"), "/"); inPath {
		host = account + ".dfs.core.windows.net"
	}
	return "abfss://" + s.container + "@" + host + "/" + s.prefix
}
