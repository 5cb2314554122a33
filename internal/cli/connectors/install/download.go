// SPDX-License-Identifier: Apache-2.0

package install

import (
	"cmp"
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const attempts = 3

// artifact is a file of a repository.
type artifact struct {
	path string
	sum  string // is a SHA-256 sum, or the SHA-1 sum of a repository that has no other, in hexadecimal; empty if unknown
	size int64  // is 0 if it is unknown
}

func (a artifact) newHash() hash.Hash {
	if len(a.sum) == 2*sha1.Size {
		return sha1.New()
	}
	return sha256.New()
}

// check compares a file with the artifact's sum.
func (a artifact) check(file string) error {
	content, err := os.Open(file)
	if err != nil {
		return err
	}
	defer content.Close()

	sum := a.newHash()
	if _, err := io.Copy(sum, content); err != nil {
		return err
	}
	if found := hex.EncodeToString(sum.Sum(nil)); found != a.sum {
		return fmt.Errorf("its checksum is %s instead of %s. It is damaged or another file; get it from another source", found, a.sum)
	}
	return nil
}

func isSum(text string, size int) bool {
	decoded, err := hex.DecodeString(text)
	return err == nil && len(decoded) == size
}

// downloadAll returns the paths of checked copies, in the order of the artifacts.
func (in *Installer) downloadAll(ctx context.Context, title string, artifacts []artifact) ([]string, error) {
	if len(artifacts) == 0 {
		return nil, nil
	}
	if len(in.Repositories) == 0 {
		fmt.Fprintf(in.Log, "Fetching %s with Maven\n", title)
		return in.downloadWithMaven(ctx, artifacts)
	}

	var names, files []string
	for _, r := range in.Repositories {
		names = append(names, r.String())
	}
	fmt.Fprintf(in.Log, "Fetching %s from %s\n", title, strings.Join(names, " or "))

	order := slices.Clone(in.Repositories)
	for i, a := range artifacts {
		file, used, err := in.downloadFromAny(ctx, order, a, fmt.Sprintf("%d/%d %s", i+1, len(artifacts), path.Base(a.path)))
		if err != nil {
			return nil, err
		}
		files = append(files, file)

		// Only lists have several files, and their sums are built in. So any repository will do, and this one has answered.
		order[0], order[used] = order[used], order[0]
	}
	return files, nil
}

// downloadFromAny also returns the index of the repository. Without a sum it passes only over those that lack the file,
// since a later one may have other code under the same name.
func (in *Installer) downloadFromAny(ctx context.Context, order []Repository, a artifact, label string) (string, int, error) {
	var failures []error
	for i, from := range order {
		file, err := in.download(ctx, from, a, label)
		if err == nil {
			return file, i, nil
		}

		failures = append(failures, err)
		if _, lacks := errors.AsType[lackError](err); !lacks && a.sum == "" {
			break
		}
	}
	return "", 0, errors.Join(failures...)
}

// download returns the path of a checked copy. Copies outlast a failed installation, so that the next one goes on from there.
func (in *Installer) download(ctx context.Context, from Repository, a artifact, label string) (file string, err error) {
	if a.sum == "" {
		a.sum, err = from.publishedSum(ctx, a.path)
		if err != nil {
			return "", err
		}
	}

	file = filepath.Join(in.Dir, downloadsFolder, a.sum)
	if a.check(file) == nil {
		return file, nil
	}

	err = from.retry(ctx, func() error { return in.transfer(ctx, from, a, file, label) })
	if err != nil {
		_ = os.Remove(file) // A part that stays is checked before it is used.
		return "", from.explain(a.path, err)
	}
	return file, nil
}

func (in *Installer) transfer(ctx context.Context, from Repository, a artifact, file, label string) error {
	body, size, err := from.open(ctx, a.path)
	if err != nil {
		return err
	}
	defer body.Close()
	if size > maxBytes {
		return errTooLarge
	}

	out, err := os.Create(file)
	if err != nil {
		return err
	}
	progress := in.Progress(label, cmp.Or(a.size, size))
	defer progress.Close()

	// One byte more than expected is enough to make the sum wrong.
	written, err := io.Copy(io.MultiWriter(out, progress), io.LimitReader(body, cmp.Or(a.size, maxBytes)+1))
	if err = cmp.Or(err, out.Close()); err != nil {
		return err
	}
	if written > maxBytes {
		return errTooLarge
	}
	return a.check(file)
}

// publishedSum returns the sum that lies beside a file. It detects damage, but not a repository that lies.
func (r Repository) publishedSum(ctx context.Context, file string) (string, error) {
	for _, extension := range []string{".sha256", ".sha1"} {
		text, err := r.readStart(ctx, file+extension)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return "", r.explain(file+extension, err)
		}

		words := strings.Fields(strings.ToLower(string(text)))
		if len(words) > 0 && (isSum(words[0], sha256.Size) || isSum(words[0], sha1.Size)) {
			return words[0], nil
		}
	}

	if _, err := r.readStart(ctx, file); err != nil {
		return "", r.explain(file, err)
	}
	return "", fmt.Errorf("%s has no checksum for %s. Give one with --sha256, or name a local copy of the file", r, path.Base(file))
}

func (r Repository) readStart(ctx context.Context, file string) (text []byte, err error) {
	err = r.retry(ctx, func() error {
		body, _, err := r.open(ctx, file)
		if err != nil {
			return err
		}
		defer body.Close()

		text, err = io.ReadAll(io.LimitReader(body, 1024))
		return err
	})
	return text, err
}

func (r Repository) retry(ctx context.Context, do func() error) error {
	for attempt := 1; ctx.Err() == nil; attempt++ {
		err := do()
		if _, ok := errors.AsType[transferError](err); !ok || attempt == attempts {
			return err
		}

		select {
		case <-ctx.Done():
		case <-time.After(r.retryDelay * time.Duration(attempt)):
		}
	}
	return ctx.Err()
}

// lackError says that a repository has no such file.
type lackError struct{ error }

func (r Repository) explain(file string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return lackError{fmt.Errorf("%s has no file %s. Check the name, or add another --repository", r, file)}
	}
	if _, ok := errors.AsType[transferError](err); ok {
		return fmt.Errorf("the download of %s from %s failed %d times (%w). Run the command again, which keeps the complete files, "+
			"or name a mirror or a directory with --repository", path.Base(file), r, attempts, err)
	}
	return fmt.Errorf("%s from %s: %w", path.Base(file), r, err)
}
