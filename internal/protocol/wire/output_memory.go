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

	if o.buffered > 0 {
		o.gathered = append(o.gathered, o.buf.b[:o.buffered])
		o.buffered = 0
	}
	for ; from < upTo; from += writeChunk {
		n := min(upTo-from, writeChunk)
		o.gathered = file.AppendMemory(o.gathered, from, from+n)
		if err := o.noteGathered(int(n)); err != nil {
			return err
		}
	}
	return nil
}

// noteGathered writes when there is a chunk. So the records of many partitions share a system call, and wake the client once.
func (o *output) noteGathered(n int) error {
	o.gatheredBytes += n
	if o.gatheredBytes < writeChunk {
		return nil
	}
	return o.writeGathered()
}

func (o *output) writeGathered() error {
	if len(o.gathered) == 0 {
		return nil
	}

	parts := net.Buffers(o.gathered)
	o.gathered = o.gathered[:0]
	o.gatheredBytes = 0

	o.begin()
	defer o.end()
	if _, err := parts.WriteTo(o.c.stream); err != nil {
		return o.fail(err)
	}
	return nil
}
