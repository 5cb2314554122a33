// SPDX-License-Identifier: Apache-2.0

package keyindex

import (
	"encoding/binary"
	"hash/crc32"
	"io"
)

const writeBytes = 16 * pageBytes

// A runWriter writes sorted entries as a run. It holds one page for each level of the tree, whatever the size of the run.
// Order of calls: add for each entry, then finish.
type runWriter struct {
	run  *run // The writer counts its entries and its size.
	file io.WriterAt
	// levels has the unfinished page of each level, the leaf first.
	levels []page
	// unwritten are finished pages that follow run.size.
	unwritten []byte
}

func newRunWriter(r *run, f io.WriterAt) *runWriter {
	return &runWriter{run: r, file: f, levels: []page{newPage(0)}}
}

func newPage(level int) page {
	p := make(page, pageHeaderBytes, pageBytes)
	binary.BigEndian.PutUint16(p[4:], uint16(level))
	return p
}

func (w *runWriter) add(e entry) error {
	if len(w.levels[0])+leafEntryBytes > pageBytes {
		w.finishChild(0)
	}
	w.levels[0] = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(w.levels[0], e.hash), uint32(e.offset-w.run.Base))
	w.run.Entries++
	if e.hash == anyKey {
		w.run.AnyKeys++
	}

	if len(w.unwritten) < writeBytes {
		return nil
	}
	return w.write()
}

// finishChild finishes the page of a level, and enters it in its parent.
func (w *runWriter) finishChild(level int) {
	if level+1 == len(w.levels) {
		w.levels = append(w.levels, newPage(level+1))
	}
	if len(w.levels[level+1])+innerEntryBytes > pageBytes {
		w.finishChild(level + 1)
	}

	p := w.levels[level]
	number := w.finishPage(p, pageBytes)
	w.levels[level+1] = append(w.levels[level+1], p[pageHeaderBytes:][:leafEntryBytes]...)
	w.levels[level+1] = binary.BigEndian.AppendUint32(w.levels[level+1], uint32(number))
	w.levels[level] = p[:pageHeaderBytes]
}

func (w *runWriter) finishPage(p page, size int) (number int64) {
	binary.BigEndian.PutUint16(p[6:], uint16((len(p)-pageHeaderBytes)/(p.position(1)-pageHeaderBytes)))
	clear(p[len(p):size])
	number = (w.run.size + int64(len(w.unwritten))) / pageBytes
	binary.BigEndian.PutUint32(p, w.run.checksum(p[:size], number))
	w.unwritten = append(w.unwritten, p[:size]...)
	return number
}

func (w *runWriter) write() error {
	n, err := w.file.WriteAt(w.unwritten, w.run.size)
	w.run.size += int64(n)
	w.unwritten = w.unwritten[:0]
	return err
}

func (w *runWriter) finish() error {
	for level := 0; level < len(w.levels)-1; level++ { // Finishing a page may add a level.
		w.finishChild(level)
	}
	root := w.levels[len(w.levels)-1]
	w.finishPage(root, len(root))

	b, err := binary.Append(nil, binary.BigEndian, &w.run.footer)
	if err != nil {
		return err
	}
	w.unwritten = binary.BigEndian.AppendUint32(append(w.unwritten, b...), crc32.Checksum(b, castagnoli))
	return w.write()
}
