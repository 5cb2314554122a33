// SPDX-License-Identifier: Apache-2.0

package objstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// copyFactor is how many times as long a copy may take, whose progress may not be visible.
const copyFactor = 20

type timed struct {
	Store
	limit time.Duration
}

// WithTimeout returns a store whose requests end with ErrBusy when they make no progress for limit. The time in which
// the caller produces or consumes content does not count.
func WithTimeout(s Store, limit time.Duration) Store { return timed{s, limit} }

// watchdog ends the context of one request.
type watchdog struct {
	limit   time.Duration
	cancel  context.CancelFunc
	expired atomic.Bool

	// mu keeps extend, which any goroutine may call, from undoing a pause.
	mu    sync.Mutex
	timer *time.Timer
}

func watch(ctx context.Context, limit time.Duration) (context.Context, *watchdog) {
	w := &watchdog{limit: limit}
	ctx, w.cancel = context.WithCancel(ctx)
	w.timer = time.AfterFunc(limit, func() {
		w.expired.Store(true)
		w.cancel()
	})
	return context.WithValue(ctx, watchdogKey{}, w), w
}

type watchdogKey struct{}

// Progress tells WithTimeout that the request with this context has advanced. A store calls it while it sends content that it
// has buffered, and between the pages of a listing.
func Progress(ctx context.Context) {
	if w, ok := ctx.Value(watchdogKey{}).(*watchdog); ok {
		w.extend()
	}
}

func (w *watchdog) resume() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer.Reset(w.limit)
}

func (w *watchdog) pause() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer.Stop()
}

// extend begins the limit anew, unless the watchdog is paused.
func (w *watchdog) extend() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer.Stop() {
		w.timer.Reset(w.limit)
	}
}

func (w *watchdog) explain(err error) error {
	if err != nil && !errors.Is(err, io.EOF) && w.expired.Load() {
		return fmt.Errorf("%w: no progress for %v (%s)", ErrBusy, w.limit, err.Error())
	}
	return err
}

func (w *watchdog) end(err error) error {
	w.pause()
	w.cancel()
	return w.explain(err)
}

func (t timed) Put(ctx context.Context, key string, content io.Reader) error {
	ctx, w := watch(ctx, t.limit)
	return w.end(t.Store.Put(ctx, key, &watchedContent{content, w}))
}

// watchedContent stops the watchdog while the content is produced.
type watchedContent struct {
	content io.Reader
	dog     *watchdog
}

func (c *watchedContent) Read(b []byte) (int, error) {
	c.dog.pause()
	defer c.dog.resume()
	return c.content.Read(b)
}

// WriteTo keeps the content's own buffers, if it has any.
func (c *watchedContent) WriteTo(w io.Writer) (int64, error) {
	c.dog.pause()
	defer c.dog.resume()
	return io.Copy(watchedWriter{w, c.dog}, c.content)
}

type watchedWriter struct {
	to  io.Writer
	dog *watchdog
}

func (w watchedWriter) Write(b []byte) (int, error) {
	w.dog.resume()
	defer w.dog.pause()
	return w.to.Write(b)
}

func (t timed) Get(ctx context.Context, key string, offset, n int64) (io.ReadCloser, error) {
	ctx, w := watch(ctx, t.limit)
	body, err := t.Store.Get(ctx, key, offset, n)
	if err != nil {
		return nil, w.end(err)
	}
	w.pause()
	return &watchedBody{body, w}, nil
}

// watchedBody runs the watchdog during each read.
type watchedBody struct {
	body io.ReadCloser
	dog  *watchdog
}

func (b *watchedBody) Read(p []byte) (int, error) {
	b.dog.resume()
	defer b.dog.pause()
	n, err := b.body.Read(p)
	return n, b.dog.explain(err)
}

func (b *watchedBody) Close() error { return b.dog.end(b.body.Close()) }

func (t timed) Copy(ctx context.Context, from, to string) error {
	ctx, w := watch(ctx, copyFactor*t.limit)
	return w.end(t.Store.Copy(ctx, from, to))
}

func (t timed) List(ctx context.Context, dir, after string, limit int) ([]Object, error) {
	ctx, w := watch(ctx, t.limit)
	page, err := t.Store.List(ctx, dir, after, limit)
	return page, w.end(err)
}

func (t timed) Delete(ctx context.Context, key string) error {
	ctx, w := watch(ctx, t.limit)
	return w.end(t.Store.Delete(ctx, key))
}
