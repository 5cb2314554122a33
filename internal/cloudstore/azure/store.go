// SPDX-License-Identifier: Apache-2.0

// Package azure keeps objects as block blobs in Azure Blob Storage.
package azure

import (
	"context"
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"gregor/internal/base/objstore"
	"gregor/internal/cloudstore/storehttp"
	"gregor/internal/config"
)

// store is an objstore.Store below a prefix of a container.
type store struct {
	client    *container.Client
	container string
	prefix    string
	splitter  storehttp.Splitter
	markers   markers
}

// Open returns the store that settings name. It sends no request.
func Open(c config.ObjectStore) (objstore.Store, error) {
	transport, err := storehttp.NewTransport(c)
	if err != nil {
		return nil, err
	}
	return openWith(c, transport)
}

func openWith(c config.ObjectStore, transport *http.Transport) (objstore.Store, error) {
	client, err := newClient(c, transport)
	if err != nil {
		return nil, err
	}
	return &store{client: client, container: c.Bucket, prefix: c.Prefix, splitter: storehttp.Splitter{PartBytes: c.PartBytes}}, nil
}

func (s *store) URL(key string) string { return "azure://" + s.container + "/" + s.prefix + key }

func (s *store) blob(key string) *blockblob.Client {
	return s.client.NewBlockBlobClient(s.prefix + key)
}

func (s *store) Put(ctx context.Context, key string, content io.Reader) error {
	target := s.blob(key)
	err := s.splitter.Upload(content,
		func(whole *io.SectionReader) error {
			_, err := target.Upload(ctx, streaming.NopCloser(whole), &blockblob.UploadOptions{TransactionalValidation: checksum(whole)})
			return err
		},
		func(parts storehttp.Parts) error { return putBlocks(ctx, target, parts) },
	)
	return s.explain("write", key, err)
}

// putBlocks leaves nothing visible if it fails, and Azure removes uncommitted blocks after a week.
func putBlocks(ctx context.Context, target *blockblob.Client, parts storehttp.Parts) error {
	// The ids of a blob's blocks must have one length, and those of two uploads must differ.
	upload := rand.Text()
	var ids []string
	for part, err := range parts {
		if err != nil {
			return err
		}

		id := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%.24s%06d", upload, len(ids)))
		options := &blockblob.StageBlockOptions{TransactionalValidation: checksum(part)}
		_, err = target.StageBlock(ctx, id, streaming.NopCloser(part), options)
		if err != nil {
			return err
		}
		ids = append(ids, id)
	}

	_, err := target.CommitBlockList(ctx, ids, nil)
	return err
}

// checksum lets the store refuse what was damaged on the way.
func checksum(part *io.SectionReader) blob.TransferValidationTypeMD5 {
	hash := md5.New()
	_, _ = io.Copy(hash, io.NewSectionReader(part, 0, part.Size())) // The part is in memory.
	return hash.Sum(nil)
}

func (s *store) Get(ctx context.Context, key string, offset, n int64) (io.ReadCloser, error) {
	options := &blob.DownloadStreamOptions{Range: blob.HTTPRange{Offset: offset}}
	if n >= 0 {
		options.Range.Count = max(n, 1)
	}

	resp, err := s.blob(key).DownloadStream(ctx, options)
	if isPastTheEnd(err) {
		return http.NoBody, nil
	}
	if err != nil {
		return nil, s.explain("read", key, err)
	}

	length := int64(-1)
	if resp.ContentLength != nil {
		length = *resp.ContentLength
	}
	body, err := storehttp.Content(resp.Body, length, n)
	return body, s.explain("read", key, err)
}

// Copy passes the content through the broker. Azure's Copy Blob is not atomic, and its synchronous copies do not accept an
// account key for the source.
func (s *store) Copy(ctx context.Context, from, to string) error {
	return storehttp.CopyThrough(ctx, s, from, to)
}

func (s *store) Delete(ctx context.Context, key string) error {
	_, err := s.blob(key).Delete(ctx, nil)
	if bloberror.HasCode(err, bloberror.BlobNotFound) {
		return nil
	}
	return s.explain("delete", key, err)
}
