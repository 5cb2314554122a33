// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"io"
	"net"
)

// endsInMemory is a File whose last bytes are in memory, where they stay until the response's Owner is released.
type endsInMemory interface {
	io.ReaderAt
	// InMemoryFrom returns the position of the first of these bytes.
	InMemoryFrom() int64
	// AppendMemory appends those of them that lie in [from, upTo).
	AppendMemory(parts [][]byte, from, upTo int64) [][]byte
	// PrefixFd is SysFd for the bytes before them.
	PrefixFd() (fd uintptr, ok bool)
}

// filePrefix is the File of the bytes that are not in memory.
type filePrefix struct {
	io.ReaderAt
	of endsInMemory
}

func (f filePrefix) SysFd() (uintptr, bool) { return f.of.PrefixFd() }

// putMemory sends [from, upTo) of a file without copying what is in memory.
func (o *output) putMemory(file endsInMemory, from, upTo int64) error {
	if inFile := min(file.InMemoryFrom(), upTo) - from; inFile > 0 {
		if err := o.putFile(&Part{File: filePrefix{file, file}, Off: from, N: int(inFile)}); err != nil {
			return err
		}
		from += inFile
	}

	defer o.end()
	for ; from < upTo; from += writeChunk {
		o.gathered = o.gathered[:0]
		if o.buffered > 0 {
			o.gathered = append(o.gathered, o.buf.b[:o.buffered])
			o.buffered = 0
		}
		o.gathered = file.AppendMemory(o.gathered, from, min(from+writeChunk, upTo))

		o.begin()
		parts := net.Buffers(o.gathered)
		if _, err := parts.WriteTo(o.c.stream); err != nil {
			return o.fail(err)
		}
	}
	return nil
}
