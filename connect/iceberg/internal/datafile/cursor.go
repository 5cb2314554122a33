// SPDX-License-Identifier: Apache-2.0

package datafile

import (
	"errors"
	"io"

	"github.com/parquet-go/parquet-go"
)

// cursor steps through the values of one column in one row group. After the last value, or an error, its head is a null
// with the levels 0, which ends each collection.
type cursor struct {
	column int
	pages  parquet.Pages
	page   parquet.Page
	values parquet.ValueReader

	// ahead has the values that were read and not passed. They refer to page.
	ahead  []parquet.Value
	buffer [64]parquet.Value
	ended  bool
	err    error
}

func (c *cursor) open(pages parquet.Pages) {
	c.pages, c.ended = pages, false
	c.fill()
}

func (c *cursor) close() {
	c.releasePage()
	_ = c.pages.Close() // It only returns buffers.
}

func (c *cursor) releasePage() {
	if c.page != nil {
		parquet.Release(c.page)
	}
	c.page, c.values = nil, nil
}

func (c *cursor) head() parquet.Value {
	if c.ended {
		return parquet.Value{}
	}
	return c.ahead[0]
}

func (c *cursor) advance() {
	if c.ended {
		if c.err == nil {
			c.err = errors.New("a column has fewer values than its row group has rows")
		}
		return
	}

	c.ahead = c.ahead[1:]
	if len(c.ahead) == 0 {
		c.fill()
	}
}

func (c *cursor) fill() {
	for {
		if c.values == nil {
			page, err := c.pages.ReadPage()
			if err != nil {
				c.end(err)
				return
			}
			c.page, c.values = page, page.Values()
		}

		n, err := c.values.ReadValues(c.buffer[:])
		if err != nil && !errors.Is(err, io.EOF) {
			c.end(err)
			return
		}
		if n > 0 {
			c.ahead = c.buffer[:n]
			return
		}
		c.releasePage()
	}
}

func (c *cursor) end(err error) {
	c.ended = true
	if !errors.Is(err, io.EOF) {
		c.err = err
	}
}
