// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/service/httpd"
	"gregor/internal/testing/assert"
)

func TestLargeBodiesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const large = 4 << 20
		b := memory.New(256 << 20)
		read := func(size int, declared int64) (*reservedBody, error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			body := newReservedBody(ctx, b, io.NopCloser(bytes.NewReader(make([]byte, size))), declared, large)
			_, err := io.ReadAll(body)
			return body, err
		}

		first, err := read(large, large)
		assert.NoError(t, err)
		assert.Equal(t, "reserved bytes", b.Held()[memory.Services], copiesOfBody*large)

		_, err = read(large, -1)
		assert.Equal(t, "the status of a second large body", httpd.BodyError(err).Status, http.StatusServiceUnavailable)
		_, err = read(1000, -1)
		assert.NoError(t, err)

		first.release()
		_, err = read(large, -1)
		assert.NoError(t, err)
	})
}
