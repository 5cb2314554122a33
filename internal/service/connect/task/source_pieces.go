// SPDX-License-Identifier: Apache-2.0

package task

// This file sends a log line in pieces if its record is too large for Kafka. Otherwise that one line
// would stop all other logs of the task, also after a restart.
//
// A source cannot know what fits: transforms choose the topic, and JSON makes six bytes of a zero
// byte. A limit that is safe for every line would cut ordinary lines that fit. So the reader converts
// the whole line first. If the record is too large, the reader asks the source for 2, 4, 8 or more
// pieces, until all pieces fit.
//
// For example, 500 kB of zero bytes are 3 MB of JSON. With a limit of 1 MiB, two pieces are still too
// large, and four pieces of 750 kB are sent.

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/service/connect/logevent"
)

// maxPieces ends the search if the other fields of a record leave almost no room for its text.
const maxPieces = 1 << 14

// cutRecord has the pieces of one record, before and after their conversion.
type cutRecord struct {
	pieces    []connect.Record
	converted []kgo.Record
}

// admitPieces follows an error of admit, and returns nil if r.cuts now has pieces in place of the record.
// A connector with a dead letter queue keeps the whole record there instead.
//
// Differs from Kafka, whose file source fails at such a line.
func (r *reader) admitPieces(in *connect.Record, out *kgo.Record, refusal error) error {
	cutter, canCut := r.source.(logevent.Cutter)
	if !canCut || r.deadLetters != nil || r.target == nil || fits(out, r.target.maxBytes) {
		return refusal
	}

	for n := 2; n <= maxPieces; n *= 2 {
		pieces := piecesOf(cutter, *in, n)
		converted, err := r.convertPieces(pieces)
		if err != nil {
			r.log.Warn("a record is too large, and its pieces cannot be sent", "error", refusal)
			return err
		}
		if converted != nil {
			r.cuts[in] = cutRecord{pieces, converted}
			r.Count("split_lines", int64(len(pieces)-1))
			return nil
		}
	}
	return refusal
}

// piecesOf gives the position and the receipt only to the last piece, so that neither takes effect
// before the whole line is in Kafka.
func piecesOf(cutter logevent.Cutter, whole connect.Record, n int) []connect.Record {
	pieces := cutter.Cut(whole, n)
	for i := range pieces {
		piece := whole
		piece.Key, piece.Value = pieces[i].Key, pieces[i].Value
		if i < len(pieces)-1 {
			piece.Position, piece.Receipt = nil, nil
			piece.Headers = logevent.Continued(whole.Headers)
		}
		pieces[i] = piece
	}
	return pieces
}

// convertPieces returns nil if a piece is too large. A piece must fit however badly it compresses.
func (r *reader) convertPieces(pieces []connect.Record) (converted []kgo.Record, _ error) {
	for i := range pieces {
		var out kgo.Record
		keep, err := r.encode(&pieces[i], &out)
		if err != nil {
			return nil, err
		}

		if keep {
			if err := r.selectTarget(&out); err != nil {
				return nil, err
			}
			if !fits(&out, r.target.fillBytes) {
				return nil, nil
			}
		}
		converted = append(converted, out)
	}
	return converted, nil
}

// insertPieces replaces each record that was cut by its pieces, in the result and in r.converted.
func (r *reader) insertPieces(records []connect.Record) (all []connect.Record) {
	if len(r.cuts) == 0 {
		return records
	}

	var converted []kgo.Record
	for i := range records {
		cut, isCut := r.cuts[&records[i]]
		if !isCut {
			cut = cutRecord{records[i : i+1], r.converted[i : i+1]}
		}
		all = append(all, cut.pieces...)
		converted = append(converted, cut.converted...)
	}
	r.converted = converted
	clear(r.cuts)
	return all
}
