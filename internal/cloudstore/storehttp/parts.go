// SPDX-License-Identifier: Apache-2.0

package storehttp

import (
	"bytes"
	"io"
	"iter"
	"sync"
)

// Parts yields the parts of an object. Each is used only until the next is asked for.
type Parts = iter.Seq2[*io.SectionReader, error]

// Splitter cuts content into parts in memory, so that a request has a length and a checksum, and can be repeated.
type Splitter struct {
	PartBytes int
	buffers   sync.Pool // of *bytes.Buffer
}

// Upload calls whole if the content is smaller than a part, and otherwise inParts.
func (s *Splitter) Upload(content io.Reader, whole func(*io.SectionReader) error, inParts func(Parts) error) (err error) {
	buffer, ok := s.buffers.Get().(*bytes.Buffer)
	if !ok {
		buffer = new(bytes.Buffer)
	}
	defer func() {
		if err == nil { // After an error the transport may still read the buffer.
			s.buffers.Put(buffer)
		}
	}()

	part, err := s.readPart(content, buffer)
	if err != nil {
		return err
	}
	if part.Size() < int64(s.PartBytes) {
		return whole(part)
	}

	return inParts(func(yield func(*io.SectionReader, error) bool) {
		var err error
		for (err != nil || part.Size() > 0) && yield(part, err) {
			part, err = s.readPart(content, buffer)
		}
	})
}

// readPart fills buffer with the next part. Small objects, such as manifests, get by with a small buffer.
func (s *Splitter) readPart(content io.Reader, buffer *bytes.Buffer) (*io.SectionReader, error) {
	small := min(1<<20, s.PartBytes)
	buffer.Reset()
	n, err := buffer.ReadFrom(io.LimitReader(content, int64(small)))
	if err == nil && n == int64(small) {
		buffer.Grow(s.PartBytes - small + bytes.MinRead)
		_, err = buffer.ReadFrom(io.LimitReader(content, int64(s.PartBytes-small)))
	}
	return io.NewSectionReader(bytes.NewReader(buffer.Bytes()), 0, int64(buffer.Len())), err
}
