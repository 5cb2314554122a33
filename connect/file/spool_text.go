// SPDX-License-Identifier: Apache-2.0

package file

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

const sampleBytes = 64 << 10

// textOf returns the first size bytes of a file as UTF-8, decompressed and without a byte-order mark.
// What is not valid in the file's encoding is not valid in the result either.
func textOf(c *content, size int64, configured charset, setting string) (io.Reader, error) {
	name := c.info.Name()
	if isUnreadableArchive(name) || slices.Contains([]string{".snappy", ".z"}, filepath.Ext(name)) {
		return nil, errors.New("of compressed files only .gz, .bz2 and .zst are read; unpack this one first")
	}
	var raw io.Reader = io.NewSectionReader(c, 0, size)
	if c.compression != "" {
		raw = &decompressed{content: c}
	}
	in := bufio.NewReaderSize(raw, sampleBytes)
	sample, _ := in.Peek(sampleBytes) // The content keeps a failed read, and a decompressor repeats its error.
	if err := checkSignature(sample); err != nil {
		return nil, err
	}
	detected, mark, err := configured.detect(sample)
	if err != nil {
		return nil, err
	}
	table, singleByte := detected.encoding.(*charmap.Charmap)
	if singleByte && looksLikeUTF8(sample) {
		return nil, fmt.Errorf("the file is UTF-8, but %s is %s; leave that out, or save the file with a byte-order mark", setting, table)
	}
	if _, err := in.Discard(mark); err != nil {
		return nil, err
	}
	switch {
	case detected.encoding == nil:
		return in, nil
	case singleByte:
		return &decodedText{next: func() (rune, error) { return readSingleByte(in, table) }}, nil
	case detected.lf == utf16LE.lf:
		return &decodedText{next: func() (rune, error) { return readUTF16(in, binary.LittleEndian) }}, nil
	}
	return &decodedText{next: func() (rune, error) { return readUTF16(in, binary.BigEndian) }}, nil
}

func checkSignature(head []byte) error {
	switch {
	case bytes.HasPrefix(head, []byte("PK\x03\x04")), bytes.HasPrefix(head, []byte("\xd0\xcf\x11\xe0")):
		return errors.New("the file is a workbook or a ZIP archive, and not text; save the sheet as CSV")
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		return errors.New("the file is compressed with gzip, so its name must end in .gz")
	}
	return nil
}

// looksLikeUTF8 is true for valid UTF-8 with more than ASCII, which text in another encoding hardly ever is.
func looksLikeUTF8(sample []byte) bool {
	if len(sample) == sampleBytes {
		sample = sample[:bytes.LastIndexAny(sample, "\r\n, ")+1] // The sample may end inside a character.
	}
	return utf8.Valid(sample) && utf8.RuneCount(sample) < len(sample)
}

// decompressed reads a compressed file from its start.
type decompressed struct {
	content *content
	offset  int64
}

func (d *decompressed) Read(p []byte) (int, error) {
	n, err := d.content.decompressAt(p, d.offset)
	d.offset += int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("decompressing %s: %w", strings.TrimPrefix(d.content.compression, "."), err)
	}
	return n, err
}

const invalidRune = -1

// decodedText writes characters as UTF-8. The decoders of x/text would replace invalid ones without an error.
type decodedText struct {
	next    func() (rune, error)
	pending bytes.Buffer
	err     error
}

func (d *decodedText) Read(p []byte) (int, error) {
	for d.err == nil && d.pending.Len() < len(p) {
		var r rune
		r, d.err = d.next()
		switch {
		case d.err != nil:
		case r == invalidRune:
			d.pending.WriteByte(0xff)
		default:
			d.pending.WriteRune(r)
		}
	}
	if d.pending.Len() == 0 {
		return 0, d.err
	}
	return d.pending.Read(p)
}

func readSingleByte(in *bufio.Reader, table *charmap.Charmap) (rune, error) {
	b, err := in.ReadByte()
	r := table.DecodeByte(b)
	if r == utf8.RuneError {
		r = invalidRune
	}
	return r, err
}

func readUTF16(in *bufio.Reader, order binary.ByteOrder) (rune, error) {
	units, err := in.Peek(4)
	if len(units) == 0 || (err != nil && !errors.Is(err, io.EOF)) {
		return 0, err
	}
	r, length := rune(invalidRune), min(2, len(units))
	if length == 2 {
		r = rune(order.Uint16(units))
	}
	if utf16.IsSurrogate(r) {
		first := r
		r = invalidRune
		if len(units) == 4 {
			if paired := utf16.DecodeRune(first, rune(order.Uint16(units[2:]))); paired != utf8.RuneError {
				r, length = paired, 4
			}
		}
	}
	_, err = in.Discard(length)
	return r, err
}
