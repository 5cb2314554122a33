// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	// processInterval is how often a credential_process runs if its keys do not expire.
	processInterval = 15 * time.Minute
	// While the old keys are valid, a renewal holds up requests for at most renewalTimeout, and is repeated after renewalRetryDelay.
	renewalTimeout    = 10 * time.Second
	renewalRetryDelay = 30 * time.Second
)

// retrieved is what a source of keys has returned.
type retrieved struct {
	credentials.Value
	isFromProcess bool
}

// isReusable is false for keys from a file or the environment. These are read for each request, so that a file may be replaced.
func (r retrieved) isReusable(now time.Time) bool {
	if r.Expiration.IsZero() {
		return r.isFromProcess
	}
	return now.Before(r.Expiration)
}

func (r retrieved) renewalTime(now time.Time) time.Time {
	if r.Expiration.IsZero() {
		return now.Add(processInterval)
	}
	return now.Add(r.Expiration.Sub(now) / 5 * 4)
}

// keyCache keeps keys for four fifths of their lifetime, and to its end while they cannot be renewed. The zero value is empty.
type keyCache struct {
	mu      sync.Mutex // It is held during a renewal, so that concurrent requests start only one.
	keys    retrieved
	renewAt time.Time
}

func (c *keyCache) get(ctx context.Context, retrieve func(context.Context) (retrieved, error)) (credentials.Value, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.keys.isReusable(time.Now()) {
		if time.Now().Before(c.renewAt) {
			return c.keys.Value, nil
		}
		limited, cancel := context.WithTimeout(ctx, renewalTimeout)
		defer cancel()
		ctx = limited
	}

	fresh, err := retrieve(ctx)
	now := time.Now()
	switch {
	case err == nil:
		c.keys, c.renewAt = fresh, fresh.renewalTime(now)
	case c.keys.isReusable(now):
		// The error is left out, because AWS's library quotes the output of a credential_process, which may contain keys.
		slog.Warn("AWS credentials could not be renewed, so the previous keys stay in use while they are valid")
		c.renewAt = now.Add(renewalRetryDelay)
	default:
		return credentials.Value{}, err
	}
	return c.keys.Value, nil
}
