// SPDX-License-Identifier: Apache-2.0

package install

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const (
	maxBytes   = 2 << 30
	maxEntries = 20_000

	askForArchive = "Get an archive of plain files from the connector's makers"
)

var errTooLarge = errors.New("a plug-in may have at most 2 GiB and 20,000 files. Check that this is the connector alone")

// folder fills a new directory with plain files. It never holds a link, so no name without ".." leads out of it.
type folder struct {
	path    string
	bytes   int64
	entries int
	jars    int
}

// add writes one entry of an archive or a directory.
func (f *folder) add(ctx context.Context, name string, info fs.FileInfo, open func() (io.ReadCloser, error)) error {
	name = strings.ReplaceAll(name, `\`, "/") // Some programs on Windows write these.
	f.entries++
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case !filepath.IsLocal(name) || slices.Contains(strings.Split(name, "/"), ".."):
		return fmt.Errorf("the entry %.200q leads out of the archive. %s", name, askForArchive)
	case f.entries > maxEntries || info.Size() < 0 || info.Size() > maxBytes-f.bytes:
		return errTooLarge
	case info.IsDir() || strings.HasSuffix(name, "/"):
		return nil
	case !info.Mode().IsRegular():
		return linkError(name)
	}

	f.bytes += info.Size()
	if strings.HasPrefix(path.Base(name), "._") {
		return nil // macOS adds such a file for each jar, and Java would take it for one.
	}

	content, err := open()
	if err != nil {
		return err
	}
	defer content.Close()
	return f.write(name, content)
}

func linkError(name string) error {
	return fmt.Errorf("the entry %.200q is a link or a special file. %s", name, askForArchive)
}

func (f *folder) write(name string, content io.Reader) error {
	target := filepath.Join(f.path, name)
	if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
		return err
	}

	out, err := os.OpenFile(target, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("the plug-in would have two files %.200q. Leave one of them out", name)
	}
	if err != nil {
		return err
	}
	_, err = io.Copy(out, content)
	if err = cmp.Or(err, out.Close()); err != nil || !isJar(name) {
		return err
	}

	// Java passes over a damaged jar in silence.
	jar, err := zip.OpenReader(target)
	if err != nil {
		return fmt.Errorf("%.200q: %w", name, err)
	}
	f.jars++
	return jar.Close()
}

func isJar(name string) bool { return strings.EqualFold(path.Ext(name), ".jar") }

// copyFile follows a link, since it is one of the user's own.
func (f *folder) copyFile(ctx context.Context, file, name string) error {
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	if info.IsDir() {
		return fmt.Errorf("%s is a link to a directory. Replace it with a copy", file)
	}
	return f.add(ctx, name, info, func() (io.ReadCloser, error) { return os.Open(file) })
}

func (f *folder) copyDir(ctx context.Context, dir string) error {
	staging, err := os.Stat(filepath.Dir(f.path))
	if err != nil {
		return err
	}

	return fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if !entry.IsDir() {
			return f.copyFile(ctx, filepath.Join(dir, name), name)
		}

		info, err := entry.Info()
		if err == nil && os.SameFile(info, staging) {
			return errors.New("it contains the directory of the installed plug-ins. Name the connector's own folder")
		}
		return err
	})
}

// unpack adds a jar or the content of an archive. The content decides the format, since browsers decompress and rename.
func (f *folder) unpack(ctx context.Context, file, name string) error {
	content, err := os.Open(file)
	if err != nil {
		return err
	}
	defer content.Close()
	stream := bufio.NewReader(content)
	start, _ := stream.Peek(262) // A tar has its mark at the end of these. A shorter file fails below.

	switch {
	case isJar(name):
		err = f.copyFile(ctx, file, name)
	case strings.HasPrefix(string(start), "PK"):
		err = f.unzip(ctx, file)
	case strings.HasPrefix(string(start), "\x1f\x8b"):
		err = f.gunzip(ctx, stream)
	case strings.HasSuffix(string(start), "ustar"):
		err = f.untar(ctx, stream)
	default:
		return fmt.Errorf("it is not a zip, tar.gz or jar, but begins with %.24q. Download it again", start)
	}

	damage := []error{io.ErrUnexpectedEOF, zip.ErrFormat, zip.ErrChecksum, gzip.ErrChecksum, gzip.ErrHeader, tar.ErrHeader}
	if slices.ContainsFunc(damage, func(kind error) bool { return errors.Is(err, kind) }) {
		return fmt.Errorf("it is incomplete or damaged (%w). Download it again", err)
	}
	return err
}

func (f *folder) unzip(ctx context.Context, file string) error {
	archive, err := zip.OpenReader(file)
	if err != nil {
		return err
	}
	defer archive.Close()

	for _, entry := range archive.File {
		if err := f.add(ctx, entry.Name, entry.FileInfo(), entry.Open); err != nil {
			return err
		}
	}
	return nil
}

func (f *folder) gunzip(ctx context.Context, compressed io.Reader) error {
	stream, err := gzip.NewReader(compressed)
	if err != nil {
		return err
	}
	if err := f.untar(ctx, stream); err != nil {
		return err
	}

	_, err = io.Copy(io.Discard, io.LimitReader(stream, maxBytes)) // The checksum comes after the end of the tar.
	return err
}

func (f *folder) untar(ctx context.Context, stream io.Reader) error {
	archive := tar.NewReader(stream)
	open := func() (io.ReadCloser, error) { return io.NopCloser(archive), nil }
	for {
		entry, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case entry.Typeflag == tar.TypeLink:
			return linkError(entry.Name)
		case entry.Typeflag == tar.TypeXGlobalHeader:
			continue
		}

		if err := f.add(ctx, entry.Name, entry.FileInfo(), open); err != nil {
			return err
		}
	}
}
