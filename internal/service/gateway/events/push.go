// SPDX-License-Identifier: Apache-2.0

package events

import (
	"errors"
	"net/http"

	"gregor/internal/service/gateway/payload"
	"gregor/internal/service/httpd"
)

// Each record repeats the labels of its data point and its resource, so the records of a request can be
// thousands of times its size. They are written in chunks. Both limits follow from buffer.bytes.
const (
	chunksPerBuffer   = 16
	buffersPerRequest = 4
)

// conversion emits the records of one request, the same at every call.
type conversion func(payload.Emit) error

// push stores the records of a request, and returns how many of its items the broker refuses. A request
// that is malformed or too large stores nothing: one of several chunks is converted twice for that.
func (c *collector) push(r *request, topic string, convert conversion) (rejected int, err error) {
	w := &chunkWriter{collector: c, request: r, topic: topic, chunkBytes: c.bufferBytes / chunksPerBuffer}
	err = convert(w.measure)
	if errors.Is(err, payload.ErrTooComplex) {
		return 0, httpd.Errorf(http.StatusRequestEntityTooLarge, "The request has %v; send smaller batches", err)
	}
	if err != nil {
		return 0, err
	}
	if w.total > w.bytes {
		w.discard()
		if err := convert(w.write); err != nil {
			return 0, err
		}
	}
	err = w.flush()
	return w.rejected, err
}

// chunkWriter keeps one chunk in the records of its request.
type chunkWriter struct {
	*collector
	request    *request
	topic      string
	chunkBytes int

	items []int // of each record of the chunk
	bytes int   // of the chunk
	total int   // bytes that measure has seen

	rejected, lastRejected int
}

// measure counts all records, and keeps those of the first chunk.
func (w *chunkWriter) measure(item int, key, value []byte) error {
	w.total += recordSize(key, value)
	if limit := buffersPerRequest * max(w.bufferBytes, w.unscaledBufferBytes); w.total > limit {
		return httpd.Errorf(http.StatusRequestEntityTooLarge, "The request results in more than %d bytes; send smaller batches", limit)
	}
	if w.bytes >= w.chunkBytes {
		return nil
	}
	return w.keep(item, key, value)
}

func (w *chunkWriter) write(item int, key, value []byte) error {
	if w.bytes >= w.chunkBytes {
		if err := w.flush(); err != nil {
			return err
		}
	}
	return w.keep(item, key, value)
}

func (w *chunkWriter) keep(item int, key, value []byte) error {
	w.items = append(w.items, item)
	w.bytes += recordSize(key, value)
	return w.request.add(w.topic, key, value)
}

func (w *chunkWriter) flush() error {
	refused, err := w.store(w.request)
	for _, i := range refused {
		if w.items[i] != w.lastRejected {
			w.lastRejected = w.items[i]
			w.rejected++
		}
	}
	w.discard()
	return err
}

func (w *chunkWriter) discard() {
	w.request.memory.reuse(w.bytes)
	w.request.records = nil
	w.items, w.bytes = w.items[:0], 0
}
