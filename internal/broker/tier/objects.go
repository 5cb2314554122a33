// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"
	"errors"
	"fmt"
	"io"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/batch"
)

// IsDamage tells whether an error says that an object is missing or damaged, and not that the store has failed.
func IsDamage(err error) bool {
	return errors.Is(err, objstore.ErrNotFound) || errors.Is(err, plan.ErrDamaged)
}

// maxManifestBytes is enough for twenty million objects.
const maxManifestBytes = 1 << 30

// LoadManifest reads a manifest of any cluster. A zero name gives an empty one.
func LoadManifest(ctx context.Context, store objstore.Store, dir plan.Dir, name meta.ObjectName) (*plan.Manifest, error) {
	if name.IsZero() {
		return &plan.Manifest{Name: name}, nil
	}
	key := dir.Manifest(name)
	b, err := objstore.ReadAll(ctx, store, key, maxManifestBytes)
	if err != nil {
		return nil, err
	}
	m, err := plan.DecodeManifest(b, name)
	return m, inObject(store, key, err)
}

// inObject names the object in an error of reading its content. Too little content is damage.
func inObject(store objstore.Store, key string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		err = fmt.Errorf("%w: it is too short", plan.ErrDamaged)
	}
	return &objectError{key, fmt.Errorf("read %s: %w", store.URL(key), err)}
}

// readFooter reads a footer from the rest of an object.
func readFooter(body io.Reader, e plan.Entry) (*plan.Footer, error) {
	b := make([]byte, e.Size-e.DataBytes)
	if _, err := io.ReadFull(body, b); err != nil {
		return nil, err
	}
	return plan.DecodeFooter(b, e)
}

func loadFooter(ctx context.Context, store objstore.Store, dir plan.Dir, e plan.Entry) (*plan.Footer, error) {
	key := dir.Data(e.Name)
	body, err := store.Get(ctx, key, e.DataBytes, e.Size-e.DataBytes)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	f, err := readFooter(body, e)
	return f, inObject(store, key, err)
}

// CheckObject checks that a data object exists, and has its footer in the right place.
func CheckObject(ctx context.Context, store objstore.Store, dir plan.Dir, e plan.Entry) error {
	_, err := loadFooter(ctx, store, dir, e)
	return err
}

func checkChunk(c plan.Chunk, sum uint32) error {
	if sum != c.Checksum {
		return fmt.Errorf("%w: wrong checksum of offsets %d to %d", plan.ErrDamaged, c.First, c.Next-1)
	}
	return nil
}

// ReadObject calls visit for the batches of a data object that end above an offset, after it has verified their chunk. A batch
// is valid until visit returns, whose errors are returned as they are.
//
// It waits for its turn in the memory budget, so visit must not read another object.
func ReadObject(ctx context.Context, store objstore.Store, dir plan.Dir, e plan.Entry, from int64, visit func(batch.View) error) error {
	footer, err := loadFooter(ctx, store, dir, e)
	if err != nil {
		return err
	}
	chunks := footer.Chunks[footer.Find(from):]
	if len(chunks) == 0 {
		return nil
	}
	whole, release, err := reserveBuffer(ctx, chunks)
	if err != nil {
		return err
	}
	defer release()

	key := dir.Data(e.Name)
	body, err := store.Get(ctx, key, chunks[0].Position, e.DataBytes-chunks[0].Position)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	for _, c := range chunks {
		buffer := whole[:c.Size]
		if _, err := io.ReadFull(body, buffer); err != nil {
			return inObject(store, key, err)
		}
		if err := checkChunk(c, plan.Checksum(0, buffer)); err != nil {
			return inObject(store, key, err)
		}
		for rest := buffer; len(rest) > 0; {
			var v batch.View
			if v, rest, err = batch.Next(rest); err != nil {
				return inObject(store, key, fmt.Errorf("%w: %w", plan.ErrDamaged, err))
			}
			if v.NextOffset() <= from {
				continue
			}
			if err := visit(v); err != nil {
				return err
			}
		}
	}
	return nil
}
