// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"context"
	"io"
	"net/http"

	"gregor/internal/base/memory"
	"gregor/internal/service/httpd"
)

const (
	// readerBytes is about what a consumer or a follower holds: its client, the response that it sends, and the next one.
	readerBytes = 3 << 20
	// freeBodyBytes of a body need no reservation, so that ordinary requests never wait behind large ones.
	freeBodyBytes = 64 << 10
	// copiesOfBody is how often a body is in memory: as text, decoded, as records and in a batch.
	copiesOfBody = 4
)

// admitReader refuses a new consumer or follower if the process is full.
func admitReader() error {
	if err := memory.Process().Admit(memory.Services, readerBytes); err != nil {
		return errorf(http.StatusServiceUnavailable, "No more consumers can be served: %v.", err)
	}
	return nil
}

// A reservedBody waits for its turn in the services' share before it reads on in a large body.
type reservedBody struct {
	io.ReadCloser
	ctx    context.Context
	budget *memory.Budget
	size   int64 // the most that the body can have

	read     int64
	reserved func() // It ends the reservation, and is nil before one is made.
}

// newReservedBody takes the length that the request declares, which is negative if it is unknown.
func newReservedBody(ctx context.Context, b *memory.Budget, body io.ReadCloser, declared, most int64) *reservedBody {
	if declared >= 0 {
		most = min(most, declared)
	}
	return &reservedBody{ReadCloser: body, ctx: ctx, budget: b, size: most}
}

func (b *reservedBody) Read(p []byte) (n int, err error) {
	if b.reserved == nil && b.size > freeBodyBytes && b.read >= freeBodyBytes {
		b.reserved, err = b.budget.Reserve(b.ctx, memory.Services, copiesOfBody*b.size)
		if err != nil {
			return 0, httpd.Errorf(http.StatusServiceUnavailable,
				"Other large requests use the gateway's part of the memory limit of %d MiB. Try again", b.budget.Limit()>>20)
		}
	}

	n, err = b.ReadCloser.Read(p)
	b.read += int64(n)
	return n, err
}

// release is called when the request has been served.
func (b *reservedBody) release() {
	if b.reserved != nil {
		b.reserved()
	}
}
