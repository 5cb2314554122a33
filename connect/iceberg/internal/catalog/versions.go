// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/connect/iceberg/internal/metadata"
	"gregor/internal/base/objstore"
)

const (
	versionPrefix = "v"
	versionSuffix = ".metadata.json"

	maxMetadataBytes = 64 << 20

	// listAfter is how long a known version is the start of the search for the newest one. Within that time, no later
	// version can have been pruned.
	listAfter = time.Hour
	// maxSteps is how many versions are tried one by one before a listing is the cheaper way.
	maxSteps = 8
)

// version is one metadata file of a table.
type version struct {
	dir      string
	number   int64
	content  []byte
	metadata *metadata.Metadata
	// readAt is when the search began that found it to be the newest, and listedAt when the last listing before that began.
	readAt, listedAt time.Time
}

func versionKey(dir string, number int64) string {
	return dir + "metadata/" + versionPrefix + strconv.FormatInt(number, 10) + versionSuffix
}

func versionNumber(name string) (int64, bool) {
	digits := strings.TrimSuffix(strings.TrimPrefix(name, versionPrefix), versionSuffix)
	n, err := strconv.ParseInt(digits, 10, 64)
	return n, err == nil && n > 0 && "metadata/"+name == versionKey("", n)
}

func (d *Directory) remember(v version) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.known[v.dir] = v
}

func (d *Directory) recall(dir string) version {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.known[dir]
}

// newest returns the version with the highest number.
func (d *Directory) newest(ctx context.Context, name Name) (version, error) {
	dir, err := directoryOf(name.parts())
	if err != nil {
		return version{}, err
	}

	v := d.recall(dir)
	v.dir, v.readAt = dir, d.now()
	found, err := d.stepToNewest(ctx, &v)
	if err == nil && !found {
		err = d.listNewest(ctx, &v)
	}
	if err != nil {
		return version{}, fmt.Errorf("%s: %w", name, err)
	}

	d.remember(v)
	return v, nil
}

// stepToNewest looks for the first number after v that has no file. It reads the version before that afterwards, even if
// it is v, because the table may have been dropped, or another writer may delete old versions.
func (d *Directory) stepToNewest(ctx context.Context, v *version) (found bool, err error) {
	for step := 0; v.number > 0 && step < maxSteps; step++ {
		body, err := d.storage.Store.Get(ctx, versionKey(v.dir, v.number+1), 0, 1)
		if err == nil {
			_ = body.Close()
			v.number++
			continue
		}
		if !errors.Is(err, objstore.ErrNotFound) {
			return false, err
		}

		err = d.read(ctx, v)
		if errors.Is(err, objstore.ErrNotFound) {
			break
		}
		return d.now().Sub(v.listedAt).Abs() < listAfter, err
	}
	return false, nil
}

func (d *Directory) listNewest(ctx context.Context, v *version) error {
	v.listedAt = d.now()
	numbers, err := d.list(ctx, v.dir)
	if err != nil {
		return err
	}
	if len(numbers) == 0 {
		return ErrNoTable
	}

	v.number = numbers[len(numbers)-1]
	return d.read(ctx, v)
}

// list returns the numbers of a table's versions in ascending order.
func (d *Directory) list(ctx context.Context, dir string) (numbers []int64, _ error) {
	for o, err := range objstore.All(ctx, d.storage.Store, dir+"metadata/", versionPrefix) {
		if err != nil {
			return nil, err
		}
		if strings.HasSuffix(o.Name, ".gz"+versionSuffix) || strings.HasSuffix(o.Name, versionSuffix+".gz") {
			return nil, fmt.Errorf("%w: its metadata file %q is compressed; use a REST catalog or a new table", metadata.ErrUnsupported, o.Name)
		}
		if n, ok := versionNumber(o.Name); ok {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, nil
}

// read fills in the content of v, and parses it unless v had it already.
func (d *Directory) read(ctx context.Context, v *version) error {
	content, err := objstore.ReadAll(ctx, d.storage.Store, versionKey(v.dir, v.number), maxMetadataBytes)
	if errors.Is(err, objstore.ErrTooLarge) {
		return fmt.Errorf("%w: %w; expire its snapshots", metadata.ErrUnsupported, err)
	}
	if err != nil || (v.metadata != nil && bytes.Equal(content, v.content)) {
		return err
	}

	m, err := metadata.Parse(content)
	if err != nil {
		return err
	}
	if key, err := d.storage.Key(strings.TrimSuffix(m.Location, "/")); err != nil || key+"/" != v.dir {
		// The writer of a copy would add files to the original, and delete files there.
		return fmt.Errorf("%w: it is in %s, but its metadata has the location %q; a table cannot be moved or copied",
			metadata.ErrUnsupported, d.storage.Root+v.dir, m.Location)
	}
	v.content, v.metadata = content, m
	return nil
}

// Prune implements Maintained.
func (d *Directory) Prune(ctx context.Context, name Name) error {
	newest, err := d.newest(ctx, name)
	if err != nil {
		return err
	}
	numbers, err := d.list(ctx, newest.dir)
	if err != nil {
		return err
	}

	// The newest version names some earlier ones. The times of versions never go back, so the old ones come first.
	named, _ := slices.BinarySearch(numbers, newest.number-int64(len(newest.metadata.MetadataLog)))
	old, young := 0, named
	for old < young {
		middle := (old + young) / 2
		v := version{dir: newest.dir, number: numbers[middle]}
		if err := d.read(ctx, &v); err != nil {
			return err
		}

		if d.now().Sub(time.UnixMilli(v.metadata.LastUpdatedMillis)) > d.keepFor {
			old = middle + 1
		} else {
			young = middle
		}
	}

	for _, n := range numbers[:old] {
		if err := d.storage.Store.Delete(ctx, versionKey(newest.dir, n)); err != nil {
			return err
		}
	}
	return nil
}
