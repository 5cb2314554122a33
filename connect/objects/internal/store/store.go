// SPDX-License-Identifier: Apache-2.0

// Package store has the targets of the object sinks: S3, HDFS and local directories.
package store

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"gregor/connect"
)

// Store keeps objects. Directories are relative, with slashes. It is used by one goroutine at a time, unless it is Concurrent.
type Store interface {
	// Claim precedes all other calls for a partition. From then on, an earlier owner and this one
	// cannot both write the same record.
	Claim(ctx context.Context, p connect.TopicPartition) error
	// List returns those of a partition's objects in one directory that matter to a task at offset.
	List(ctx context.Context, p connect.TopicPartition, dir string, offset int64) (Listing, error)
	// LastOffset returns Last of an object for which List gave Unknown. It stays Unknown if another program wrote it.
	LastOffset(ctx context.Context, o Object) (int64, error)
	// Get copies the content of an object that List gave.
	Get(ctx context.Context, o Object, to io.Writer) error
	// Put creates an object atomically and durably. It has done so after ErrNotTagged too.
	Put(ctx context.Context, o Object, content *io.SectionReader) error
	// Mark creates or renews an empty entry, durably. Marks returns the names of those in a directory.
	Mark(ctx context.Context, dir, name string) error
	Marks(ctx context.Context, dir string) ([]string, error)
	Close() error
}

// Concurrent is a Store whose List, LastOffset and Put may be called concurrently.
type Concurrent interface {
	// MaxRequests returns how many of these calls should run at a time.
	MaxRequests() int
}

// Listing has, in any order, the last object that begins before an offset, all that begin from there to below End, and maybe others.
type Listing struct {
	Objects []Object
	End     int64 // above the offset
}

// Unknown is a value of Object.Last.
const Unknown = -1

// Object has those records of a partition from First to Last that belong in Dir.
type Object struct {
	connect.TopicPartition
	Dir         string
	First, Last int64
	Records     int // known only of an object that is being written
	Modified    time.Time
	Replace     bool // overwrite the object of another program
}

// Naming makes and parses the names TOPIC+PARTITION+FIRST.EXT and TOPIC+PARTITION+FIRST+LAST.EXT.
type Naming struct {
	Delimiter, Extension string
	Width                int
	withLast             bool
}

func (n Naming) prefix(p connect.TopicPartition) string {
	return p.Topic + n.Delimiter + strconv.Itoa(int(p.Partition)) + n.Delimiter
}

func (n Naming) digits(offset int64) string { return fmt.Sprintf("%0*d", n.Width, offset) }

func (n Naming) name(o Object) string {
	name := n.prefix(o.TopicPartition) + n.digits(o.First)
	if n.withLast {
		name += n.Delimiter + n.digits(o.Last)
	}
	return name + n.Extension
}

// parse picks the objects of a partition from a directory's files.
func (n Naming) parse(p connect.TopicPartition, dir string, files []fileInfo) (objects []Object) {
	prefix := n.prefix(p)
	for _, f := range files {
		o := Object{TopicPartition: p, Dir: dir, Last: Unknown, Modified: f.modified}
		first, last, _ := strings.Cut(strings.TrimSuffix(strings.TrimPrefix(f.name, prefix), n.Extension), n.Delimiter)
		o.First, _ = strconv.ParseInt(first, 10, 64)
		if n.withLast {
			o.Last, _ = strconv.ParseInt(last, 10, 64)
		}
		if n.name(o) == f.name {
			objects = append(objects, o)
		}
	}
	return objects
}

// ObjectOf parses the name of an object of any partition of a topic, or of an earlier topic of that name. The result is for Get.
func (n Naming) ObjectOf(topic, dir, name string) (Object, bool) {
	const idLength = 22
	if end := len(topic+"@") + idLength; strings.HasPrefix(name, topic+"@") && len(name) > end {
		topic = name[:end]
	}
	number, offsets, _ := strings.Cut(strings.TrimPrefix(name, topic+n.Delimiter), n.Delimiter)
	partition, _ := strconv.ParseInt(number, 10, 32) // parse compares the whole name.
	n.withLast = strings.Contains(strings.TrimSuffix(offsets, n.Extension), n.Delimiter)

	found := n.parse(connect.TopicPartition{Topic: topic, Partition: int32(partition)}, dir, []fileInfo{{name: name}})
	if len(found) == 0 {
		return Object{}, false
	}
	return found[0], true
}

type fileInfo struct {
	name     string
	modified time.Time
}
