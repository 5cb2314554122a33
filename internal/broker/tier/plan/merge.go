// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"gregor/internal/broker/meta"
)

// Each backup point adds a piece, and keeps a manifest that lists all pieces. Small pieces are therefore merged: at least
// mergedPieces of them, with at most mergedBytes. A second copy of larger ones would cost more than their entries do.
const (
	mergedPieces = 8
	mergedBytes  = 128 << 10
	// mergeGrowth is how many times larger than its first part a merged piece is at least, so that a record is seldom uploaded again.
	mergeGrowth = 4
)

// MergePieces extends the first range of a result of Pieces downwards, over the small pieces that its object is to replace.
func MergePieces(policy Policy, p meta.Pointer, m *Manifest, local *Local, missing []Range) []Range {
	if len(missing) == 0 || PiecesWrong(policy, m, local) {
		return missing
	}

	merged := slices.Clone(missing)
	pieces := continuing(m.Pieces, p.End)
	var bytes int64
	for i, piece := range slices.Backward(pieces) {
		bytes += piece.DataBytes
		if bytes > mergedBytes || piece.First < max(p.End, local.Start) {
			break
		}
		if len(pieces)-i >= mergedPieces && bytes >= mergeGrowth*piece.DataBytes {
			merged[0].First = piece.First
		}
	}
	return merged
}

// notMerged returns the pieces that the first of the offered ones does not replace.
func notMerged(pieces, offered []Entry) []Entry {
	if len(offered) == 0 || offered[0].Next <= endOf(pieces, 0) {
		return pieces
	}
	if i := slices.IndexFunc(pieces, func(e Entry) bool { return e.First == offered[0].First }); i >= 0 {
		return pieces[:i]
	}
	return pieces
}
