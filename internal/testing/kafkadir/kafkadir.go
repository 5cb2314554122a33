// SPDX-License-Identifier: Apache-2.0

// Package kafkadir writes log directories as Apache Kafka does, for tests that run without Java.
// Like Kafka, it syncs nothing. The suite interop/takeover uses the directories of real Kafka.
package kafkadir

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// Cluster is the id in every directory.
const Cluster = "MzS6zHZrQcivDIC0TuTCZw"

// MetadataLog is the folder of the metadata log, and FirstSegment the name of a log's first segment.
const (
	MetadataLog  = "__cluster_metadata-0"
	FirstSegment = "00000000000000000000.log"
)

// Dir is one log directory.
type Dir struct {
	T    testing.TB
	FS   vfs.FS
	Path string

	metadataEnd int64
}

// Format makes the directory of a node with KRaft.
func Format(t testing.TB, fsys vfs.FS, path string, node int32) *Dir {
	d := &Dir{T: t, FS: fsys, Path: path}
	d.Append("meta.properties", fmt.Appendf(nil, "#\n#Fri Jan 01 09:00:00 UTC 2027\nnode.id=%d\nversion=1\ncluster.id=%s\n", node, Cluster))
	return d
}

// FormatForZooKeeper makes the directory of a broker with ZooKeeper.
func FormatForZooKeeper(t testing.TB, fsys vfs.FS, path string, node int32) *Dir {
	d := &Dir{T: t, FS: fsys, Path: path}
	d.Append("meta.properties", fmt.Appendf(nil, "#\nbroker.id=%d\nversion=0\ncluster.id=%s\n", node, Cluster))
	return d
}

// Append creates a file if necessary, and adds to its end.
func (d *Dir) Append(name string, content []byte) {
	d.T.Helper()
	path := filepath.Join(d.Path, name)
	assert.NoError(d.T, d.FS.MkdirAll(filepath.Dir(path)))
	f, err := d.FS.OpenRW(path)
	if err != nil {
		f = assert.Must(d.FS.Create(path))
	}
	assert.Must(f.WriteAt(content, assert.Must(f.Size())))
	assert.NoError(d.T, f.Close())
}

// StopCleanly writes the marker of a clean stop.
func (d *Dir) StopCleanly() {
	d.Append(".kafka_cleanshutdown", []byte(`{"version":0,"brokerEpoch":7}`))
}

// Metadata appends a batch to the metadata log.
func (d *Dir) Metadata(epoch int32, records ...[]byte) {
	d.Append(MetadataLog+"/quorum-state", nil)
	d.Append(MetadataLog+"/"+FirstSegment, Batch(d.metadataEnd, epoch, records...))
	d.metadataEnd += int64(len(records))
}

// Log creates the folder of a partition, such as orders-0, with an empty first segment.
func (d *Dir) Log(name string, topic [16]byte) {
	d.Append(name+"/partition.metadata", []byte("version: 0\ntopic_id: "+base64.RawURLEncoding.EncodeToString(topic[:])))
	d.Append(name+"/"+FirstSegment, nil)
}

// Records appends one batch for each offset from first to before next, to the segment with a base offset.
// The value of each record is the prefix and its offset.
func (d *Dir) Records(name string, base, first, next int64, epoch int32, prefix string) {
	var content []byte
	for offset := first; offset < next; offset++ {
		content = append(content, Batch(offset, epoch, []byte(prefix+strconv.FormatInt(offset, 10)))...)
	}
	d.Append(fmt.Sprintf("%s/%020d.log", name, base), content)
}

// Batch returns a batch with a record for each value.
func Batch(base int64, epoch int32, values ...[]byte) []byte {
	b := batch.NewBuilder(batch.None)
	b.SetBaseOffset(base)
	b.SetLeaderEpoch(epoch)
	for _, value := range values {
		b.Append(time.Now().UnixMilli(), nil, value)
	}
	return assert.Must(b.Bytes())
}

// Files returns the content of each file below a directory, and "folder" for each folder. Unless withGregors
// is set, it leaves out the lock file and Gregor's folders.
func Files(fsys vfs.FS, dir string, withGregors bool) map[string]string {
	files := map[string]string{}
	for pending := []string{dir}; len(pending) > 0; pending = pending[1:] {
		for _, e := range assert.Must(fsys.List(pending[0])) {
			switch path := filepath.Join(pending[0], e.Name()); {
			case !withGregors && (e.Name() == ".lock" || strings.HasPrefix(e.Name(), "gregor.")):
			case e.IsDir():
				files[path], pending = "folder", append(pending, path)
			default:
				files[path] = string(assert.Must(vfs.ReadFile(fsys, path)))
			}
		}
	}
	return files
}
