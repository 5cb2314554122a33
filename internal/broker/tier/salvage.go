// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/batch"
)

// Salvage reads what is sound of a partition's data objects. Batch and Lost are called in the order of offsets, and their
// errors end the reading. A failure of the store is an error, and never a loss.
type Salvage struct {
	Store objstore.Store
	Dir   plan.Dir
	// Batch gets a batch whose checksum and offsets are verified. It is valid until Batch returns.
	Batch func(batch.View) error
	Lost  func(plan.Loss) error
}

// Read reads an object from an offset on. It may begin before that.
func (s Salvage) Read(ctx context.Context, e plan.Entry, from int64) error {
	footer, err := loadFooter(ctx, s.Store, s.Dir, e)
	if IsDamage(err) {
		return s.readWithoutFooter(ctx, e, err)
	}
	if err != nil {
		return err
	}

	var buffer bytes.Buffer
	key := s.Dir.Data(e.Name)
	for _, c := range footer.Chunks[footer.Find(from):] {
		if err := readRange(ctx, s.Store, key, c.Position, c.Size, &buffer); err != nil {
			return err
		}
		if err := s.visitChunk(key, footer, c, buffer.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// readRange replaces the content of into, which is shorter than n if the object ends before.
func readRange(ctx context.Context, store objstore.Store, key string, position, n int64, into *bytes.Buffer) error {
	body, err := store.Get(ctx, key, position, n)
	if err != nil {
		return err
	}
	defer body.Close()

	into.Reset()
	_, err = into.ReadFrom(body)
	return err
}

func (s Salvage) visitChunk(key string, footer *plan.Footer, c plan.Chunk, data []byte) error {
	batches, damage := soundBatches(c, data)
	if damage == nil {
		return s.visitAll(batches)
	}

	head, lost, tail := plan.SoundEnds(c, data)
	if err := s.visitAll(head); err != nil {
		return err
	}
	loss := plan.Loss{Range: lost, Cause: inObject(s.Store, key, damage), Aborted: footer.Aborted, AbortedKnown: true}
	if err := s.Lost(loss); err != nil {
		return err
	}
	return s.visitAll(tail)
}

// soundBatches returns the batches of a chunk that has no damage.
func soundBatches(c plan.Chunk, data []byte) (batches []batch.View, _ error) {
	if err := checkChunk(c, plan.Checksum(0, data)); err != nil {
		return nil, err
	}
	for len(data) > 0 {
		v, rest, err := batch.Next(data)
		if err != nil || v.CheckCRC() != nil {
			return nil, plan.ErrDamaged
		}
		batches, data = append(batches, v), rest
	}
	return batches, nil
}

func (s Salvage) visitAll(batches []batch.View) error {
	for _, v := range batches {
		if err := s.Batch(v); err != nil {
			return err
		}
	}
	return nil
}

// readWithoutFooter takes the batches whose offsets follow the object's first one without a break.
func (s Salvage) readWithoutFooter(ctx context.Context, e plan.Entry, cause error) error {
	loss := plan.Loss{Range: plan.Range{First: e.First, Next: e.Next}, Cause: cause}
	body, err := s.Store.Get(ctx, s.Dir.Data(e.Name), 0, -1)
	if IsDamage(err) {
		return s.Lost(loss)
	}
	if err != nil {
		return err
	}
	defer body.Close()

	var buffer bytes.Buffer
	for in := bufio.NewReader(io.LimitReader(body, e.DataBytes)); ; {
		v, err := readBatch(in, loss.First, &buffer)
		if errors.Is(err, io.EOF) || IsDamage(err) {
			return s.Lost(loss)
		}
		if err != nil {
			return err
		}
		if err := s.Batch(v); err != nil {
			return err
		}
		loss.First = v.NextOffset()
	}
}

// readBatch reads a batch that must begin at an offset.
func readBatch(in io.Reader, offset int64, buffer *bytes.Buffer) (batch.View, error) {
	buffer.Reset()
	if _, err := io.CopyN(buffer, in, batch.HeaderSize); err != nil {
		return nil, err
	}
	header := batch.View(buffer.Bytes())
	if header.BaseOffset() != offset || header.Size() < batch.HeaderSize {
		return nil, plan.ErrDamaged
	}

	if _, err := io.CopyN(buffer, in, int64(header.Size()-batch.HeaderSize)); err != nil {
		return nil, err
	}
	v, err := batch.Parse(buffer.Bytes())
	if err != nil || v.CheckCRC() != nil {
		return nil, plan.ErrDamaged
	}
	return v, nil
}

// FindObjects describes a partition's data objects by their footers, for want of a manifest. It leaves out those of later
// leader epochs than maxEpoch, and those whose footers are damaged.
func FindObjects(ctx context.Context, store objstore.Store, dir plan.Dir, maxEpoch int32) ([]plan.Entry, error) {
	var found []plan.Entry
	for o, err := range objstore.All(ctx, store, dir.DataDir(), "") {
		if err != nil {
			return nil, err
		}
		name, whole, _ := plan.ParseName(o.Name)
		if !whole || name.Epoch > maxEpoch || o.Size < plan.TrailerBytes {
			continue
		}

		e, err := entryByFooter(ctx, store, dir, name, o.Size)
		if IsDamage(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		found = append(found, e)
	}
	return plan.Cover(found), nil
}

func entryByFooter(ctx context.Context, store objstore.Store, dir plan.Dir, name meta.ObjectName, size int64) (plan.Entry, error) {
	var buffer bytes.Buffer
	if err := readRange(ctx, store, dir.Data(name), size-plan.TrailerBytes, plan.TrailerBytes, &buffer); err != nil {
		return plan.Entry{}, err
	}
	if buffer.Len() < plan.TrailerBytes {
		return plan.Entry{}, plan.ErrDamaged
	}
	position, err := plan.FooterPosition(buffer.Bytes(), size)
	if err != nil {
		return plan.Entry{}, err
	}

	if err := readRange(ctx, store, dir.Data(name), position, size-position, &buffer); err != nil {
		return plan.Entry{}, err
	}
	return plan.EntryOf(name, buffer.Bytes(), position)
}
