// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"gregor/internal/base/vfs"
)

// encodeID writes an id as Kafka does: URL-safe base64 without padding.
func encodeID(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

func parseID(s string) (id [16]byte, err error) {
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(strings.TrimSpace(s), "="))
	if err != nil || len(b) != 16 {
		return id, fmt.Errorf("%.40q is not an id", s)
	}
	return [16]byte(b), nil
}

// metaProperties is the content of meta.properties: the cluster and node that own a directory.
type metaProperties struct {
	clusterID   string
	nodeID      int32
	directoryID [16]byte
	hadID       bool // when parsed; else directoryID is a new one
	journal     journalMark
}

// metaFile is what a directory's meta.properties says now.
type metaFile struct {
	metaProperties
	// writing guards the file, and the changes of the cluster's id and of the journal's mark.
	writing ioLock
}

// journalMark says that records may be in a journal only, and where that is. It is a version that precedes the usual
// one. Gregor refuses every version that it does not know. Kafka's tools, which read the file of a running
// node, take the last one.
type journalMark string

const (
	noJournal         journalMark = ""
	innerJournal      journalMark = "2"
	compressedJournal journalMark = "3" // an inner journal whose commits may be compressed
	boundJournal      journalMark = "4" // on another disk; see journal_binding.go
)

func (m metaProperties) encode() []byte {
	first := "#\n"
	if m.journal != noJournal {
		first = "# Until the next clean stop, this directory is incomplete without " + JournalName + ".\nversion=" + string(m.journal) + "\n"
	}
	return fmt.Appendf(nil, "%sversion=1\ncluster.id=%s\nnode.id=%d\ndirectory.id=%s\n",
		first, m.clusterID, m.nodeID, encodeID(m.directoryID))
}

func parseMetaProperties(b []byte) (m metaProperties, err error) {
	m.nodeID = -1
	for line := range strings.SplitSeq(string(b), "\n") {
		line = strings.TrimSpace(line)
		k, v, ok := strings.Cut(line, "=")
		if !ok || line[0] == '#' {
			continue
		}
		switch k {
		case "version":
			switch mark := journalMark(v); mark {
			case "0", "1":
			case innerJournal, compressedJournal, boundJournal:
				m.journal = mark
			default:
				return m, fmt.Errorf("meta.properties: unknown version %.20q", v)
			}
		case "cluster.id":
			m.clusterID = v
		case "node.id", "broker.id":
			n, err := strconv.ParseInt(v, 10, 32)
			if err != nil || n < 0 {
				return m, fmt.Errorf("meta.properties: %s=%.20q is not a node id", k, v)
			}
			m.nodeID = int32(n)
		case "directory.id":
			if m.directoryID, err = parseID(v); err != nil {
				return m, fmt.Errorf("meta.properties: directory.id: %w", err)
			}
			m.hadID = true
		}
	}
	if m.nodeID < 0 {
		return m, errors.New("meta.properties: node.id is missing")
	}
	if !m.hadID {
		m.directoryID = randomID()
	}
	return m, nil
}

// randomID returns an id that Kafka accepts: version 4, and without a leading dash, which command
// lines would take for a flag.
func randomID() (id [16]byte) {
	for {
		_, _ = rand.Read(id[:])
		id[6] = id[6]&0x0f | 0x40
		id[8] = id[8]&0x3f | 0x80
		if encodeID(id)[0] != '-' {
			return id
		}
	}
}

func (d *Dir) openMeta() error {
	path := filepath.Join(d.path, metaPropertiesName)
	b, err := vfs.ReadFile(d.fs, path)
	if errors.Is(err, fs.ErrNotExist) {
		d.meta.metaProperties = metaProperties{clusterID: d.cfg.ClusterID, nodeID: d.cfg.NodeID, directoryID: d.cfg.DirectoryID}
		if d.meta.directoryID == ([16]byte{}) {
			d.meta.directoryID = randomID()
		}
		return vfs.WriteFileAtomic(d.fs, path, d.meta.encode())
	}
	if err != nil {
		return err
	}
	if d.meta.metaProperties, err = parseMetaProperties(b); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if c := d.cfg.ClusterID; c != "" && d.meta.clusterID != "" && c != d.meta.clusterID {
		return fmt.Errorf("%s belongs to cluster %s, not %s", path, d.meta.clusterID, c)
	}
	if d.meta.nodeID != d.cfg.NodeID {
		return fmt.Errorf("%s belongs to node %d, not %d", path, d.meta.nodeID, d.cfg.NodeID)
	}
	if !d.meta.hadID {
		// Kafka before 3.7 has created the file. The id must stay the same at the next start,
		// because the controller identifies by it where replicas are.
		return vfs.WriteFileAtomic(d.fs, path, d.meta.encode())
	}
	return nil
}

// JoinCluster writes the cluster's id into a directory that has none, durably. It is called before
// the id is used anywhere else.
func (d *Dir) JoinCluster(id string) error {
	d.meta.writing.lock()
	defer d.meta.writing.unlock()
	if d.meta.clusterID == id {
		return nil
	}
	path := filepath.Join(d.path, metaPropertiesName)
	if d.meta.clusterID != "" {
		return fmt.Errorf("%s belongs to cluster %s, not %s", path, d.meta.clusterID, id)
	}
	m := d.meta.metaProperties
	m.clusterID = id
	if err := vfs.WriteFileAtomic(d.fs, path, m.encode()); err != nil {
		return err
	}
	d.meta.clusterID = id
	return nil
}

// markJournal notes in meta.properties, durably, whether the directory has a journal.
func (d *Dir) markJournal(marked journalMark) error {
	d.meta.writing.lock()
	defer d.meta.writing.unlock()
	// The stricter mark stays, because a start on a full disk could not replace the file.
	if d.meta.journal == marked || (d.meta.journal == compressedJournal && marked == innerJournal) {
		return nil
	}
	m := d.meta.metaProperties
	m.journal = marked
	if err := vfs.WriteFileAtomic(d.fs, filepath.Join(d.path, metaPropertiesName), m.encode()); err != nil {
		return err
	}
	d.meta.journal = marked
	return nil
}
