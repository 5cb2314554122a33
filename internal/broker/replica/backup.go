// SPDX-License-Identifier: Apache-2.0

package replica

// UploadedEnd returns the offset after the partition's segments in the store, or 0 if it has none there.
func (p *Partition) UploadedEnd() int64 {
	if pointer := p.pointer.Load(); pointer != nil {
		return pointer.End
	}
	return 0
}

// HasUploads tells whether the partition's pointer covers any offsets.
func (p *Partition) HasUploads() bool {
	pointer := p.pointer.Load()
	return pointer != nil && pointer.Start < pointer.End
}
