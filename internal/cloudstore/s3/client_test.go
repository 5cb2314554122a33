// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/internal/testing/assert"
)

// busyOnce refuses the first upload unread, and reads from it only during the second, as net/http may do.
type busyOnce struct {
	refused io.Reader
	stored  []byte
}

func (b *busyOnce) RoundTrip(req *http.Request) (*http.Response, error) {
	if b.refused == nil {
		b.refused = req.Body
		return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody}, nil
	}

	_, _ = b.refused.Read(make([]byte, 2))
	b.stored = assert.Must(io.ReadAll(req.Body))
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func TestRepeatedUploadSendsAllContent(t *testing.T) {
	const content = "content"
	server := new(busyOnce)
	client := assert.Must(New(Options{
		Endpoint: "https://store.invalid", Region: "us-east-1", Bucket: "bucket", Retries: 1, Transport: server,
		Credentials: credentials.NewStaticV4("user", "password", ""),
	}))

	section := io.NewSectionReader(strings.NewReader(content), 0, int64(len(content)))
	err := client.PutWhole(t.Context(), "k", section, client.PutOptions())
	assert.Result(t, "object", string(server.stored), err, content)
}
