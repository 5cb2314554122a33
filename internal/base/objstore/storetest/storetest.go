// SPDX-License-Identifier: Apache-2.0

// Package storetest has the test that every objstore.Store passes.
package storetest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"gregor/internal/base/objstore"
)

// Run tests an empty store. Its largest object has that many bytes.
func Run(t *testing.T, s objstore.Store, large int) {
	t.Helper()
	c := check{t, s}
	c.reads(large)
	c.lists()
	c.failedContent(large)
	c.overwrites(large)
	c.names()
	c.pages()
}

type check struct {
	*testing.T
	store objstore.Store
}

func (c check) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c check) get(key string, offset, n int64) []byte {
	c.Helper()
	body, err := c.store.Get(c.Context(), key, offset, n)
	c.must(err)
	b, err := io.ReadAll(body)
	c.must(errors.Join(err, body.Close()))
	return b
}

func (c check) reads(large int) {
	ctx := c.Context()
	content := bytes.Repeat([]byte("0123456"), large/7)
	size := int64(len(content))
	c.must(c.store.Put(ctx, "r/a/one", bytes.NewReader(content)))
	c.must(c.store.Copy(ctx, "r/a/one", "r/b/two"))
	c.must(c.store.Delete(ctx, "r/a/one"))
	c.must(c.store.Delete(ctx, "r/a/one"))
	for _, r := range [][2]int64{{0, -1}, {3, -1}, {0, 1}, {5, 9}, {4, 0}, {size - 2, 9}, {size, 1}, {size + 5, -1}} {
		want := content[min(r[0], size):]
		if r[1] >= 0 {
			want = want[:min(r[1], int64(len(want)))]
		}
		if got := c.get("r/b/two", r[0], r[1]); !bytes.Equal(got, want) {
			c.Errorf("%d bytes from %d: got %.20q (%d), want %.20q (%d)", r[1], r[0], got, len(got), want, len(want))
		}
	}
	if _, err := objstore.ReadAll(ctx, c.store, "r/b/two", size-1); !errors.Is(err, objstore.ErrTooLarge) {
		c.Errorf("an object above the limit: got %v, want %v", err, objstore.ErrTooLarge)
	}
	_, err := objstore.ReadAll(ctx, c.store, "r/a/one", size)
	for _, err := range []error{err, c.store.Copy(ctx, "r/a/one", "r/c")} {
		message := fmt.Sprint(err)
		if !errors.Is(err, objstore.ErrNotFound) || !strings.Contains(message, c.store.URL("r/a/one")) {
			c.Errorf("a deleted object: got %v, want %v with its URL", err, objstore.ErrNotFound)
		}
	}
}

func (c check) lists() {
	for _, key := range []string{"l/a", "l/b/x", "l/b/y", "l/c", "l/d/e/f", "lx"} {
		c.must(c.store.Put(c.Context(), key, strings.NewReader("12")))
	}
	for _, l := range []struct {
		dir, after string
		limit      int
		want       string
	}{
		{"l/", "", 9, "[{a 2} {b/ 0} {c 2} {d/ 0}]"}, {"l/", "", 2, "[{a 2} {b/ 0}]"}, {"l/", "b/", 1, "[{c 2}]"},
		{"l/b/", "x", 9, "[{y 2}]"}, {"none/", "", 9, "[]"}, {"r/", "", 9, "[{b/ 0}]"},
	} {
		if got, err := c.store.List(c.Context(), l.dir, l.after, l.limit); err != nil || fmt.Sprint(got) != l.want {
			c.Errorf("%+v: got %v and %v", l, got, err)
		}
	}
}

func (c check) failedContent(large int) {
	broken := errors.New("the content is broken")
	err := c.store.Put(c.Context(), "f/x", io.MultiReader(bytes.NewReader(make([]byte, large)), iotest.ErrReader(broken)))
	if !errors.Is(err, broken) {
		c.Errorf("got %v, want %v", err, broken)
	}
	for o, err := range objstore.All(c.Context(), c.store, "f/", "") {
		c.Errorf("content that failed has left %v, or the listing fails: %v", o, err)
	}
}

// overwrites checks what the repair of a damaged object needs. A write that fails leaves the old content.
func (c check) overwrites(large int) {
	for _, content := range []string{"first", strings.Repeat("x", large), "", "last"} {
		c.must(c.store.Put(c.Context(), "o/x", strings.NewReader(content)))
		broken := io.MultiReader(strings.NewReader(content+"more"), iotest.ErrReader(io.ErrUnexpectedEOF))
		if err := c.store.Put(c.Context(), "o/x", broken); err == nil {
			c.Error("content that ends unexpectedly is accepted")
		}

		if got := c.get("o/x", 0, -1); string(got) != content {
			c.Errorf("got %.20q (%d), want %.20q (%d)", got, len(got), content, len(content))
		}
		listed, err := c.store.List(c.Context(), "o/", "", 9)
		c.must(err)
		if want := []objstore.Object{{Name: "x", Size: int64(len(content))}}; !slices.Equal(listed, want) {
			c.Errorf("the listing is %v, want %v", listed, want)
		}
	}
}

// names checks that characters with a meaning in URLs or XML have none in a key.
func (c check) names() {
	const dir, name = "n/a b+c/", "d%2F&e#=ü"
	c.must(c.store.Put(c.Context(), dir+name, strings.NewReader("12")))
	c.must(c.store.Copy(c.Context(), dir+name, dir+name+"2"))

	listed, err := c.store.List(c.Context(), dir, name, 9)
	c.must(err)
	if want := []objstore.Object{{Name: name + "2", Size: 2}}; !slices.Equal(listed, want) {
		c.Errorf("the listing is %v, want %v", listed, want)
	}
}

// pages writes objects and directories concurrently, and lists them a few at a time.
func (c check) pages() {
	var want, got []string
	var writers sync.WaitGroup
	for i := range 20 {
		name := fmt.Sprintf("%02d", i)
		key := "p/" + name
		if i%3 == 0 {
			name += "/"
			key += "/x"
		}
		want = append(want, name)
		writers.Go(func() {
			if err := c.store.Put(c.Context(), key, strings.NewReader(key)); err != nil {
				c.Error(err)
			}
		})
	}
	writers.Wait()

	after := ""
	for range 6 {
		page, err := c.store.List(c.Context(), "p/", after, 4)
		c.must(err)
		for _, o := range page {
			got = append(got, o.Name)
			after = o.Name
		}
	}
	if !slices.Equal(got, want) {
		c.Errorf("the pages have %v, want %v", got, want)
	}
}
