// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"fmt"
	"io"
)

// encrypt writes b, after which flush follows.
func (o *output) encrypt(b []byte) error {
	o.begin()
	defer o.end()
	if err := o.tls.write(b, true); err != nil {
		return o.fail(err)
	}
	return nil
}

// sendHeld sends the records that were gathered.
func (o *output) sendHeld() error {
	o.begin()
	defer o.end()
	if err := o.tls.flush(); err != nil {
		return o.fail(err)
	}
	return nil
}

// encryptFile sends a range of a file. The kernel cannot encrypt it, so it is read into a buffer.
func (o *output) encryptFile(p *Part) error {
	if err := o.writeBuffer(true); err != nil {
		return err
	}
	b := o.c.s.poolFor(o.c.Pace()).tryGetSpare(connBuffer)
	if b == nil { // Responses never wait for memory, because writing them releases some.
		b = &buffer{b: make([]byte, recordSize), class: unpooled}
	}
	defer b.release()
	for off, left := p.Off, p.N; left > 0; {
		chunk := b.b[:min(len(b.b), left)]
		if n, err := p.File.ReadAt(chunk, off); n < len(chunk) {
			if err == nil {
				err = io.ErrUnexpectedEOF
			}
			return o.fail(fmt.Errorf("read records to send: %w", err))
		}
		if err := o.encrypt(chunk); err != nil {
			return err
		}
		off, left = off+int64(len(chunk)), left-len(chunk)
	}
	return nil
}
