// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/protocol/batch"
)

// segments returns the segment files of a node's replica, in the order of offsets.
func (n *node) segments(topic string, p int) []string {
	files, _ := filepath.Glob(filepath.Join(n.data, fmt.Sprintf("%s-%d", topic, p), "*.log"))
	slices.Sort(files)
	return files
}

// batches reads a replica from the disk of a stopped node, and returns the checksum of each batch
// by base offset. A segment may end in zeroes that were written ahead.
func (n *node) batches(topic string, p int) (map[int64][sha256.Size]byte, error) {
	out := map[int64][sha256.Size]byte{}
	for _, file := range n.segments(topic, p) {
		b, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for len(bytes.TrimLeft(b, "\x00")) > 0 {
			v, rest, err := batch.Next(b)
			if err != nil {
				return nil, fmt.Errorf("%s at %d bytes before its end: %w", file, len(b), err)
			}
			if err := v.CheckCRC(); err != nil {
				return nil, fmt.Errorf("%s, offset %d: %w", file, v.BaseOffset(), err)
			}
			out[v.BaseOffset()] = sha256.Sum256(b[:len(b)-len(rest)])
			b = rest
		}
	}
	return out, nil
}

// compareReplicas fails unless all nodes that hold a partition have the same batches. The cluster
// must have been in sync when it was stopped.
func (c *cluster) compareReplicas(t testing.TB, topic string, partitions int) {
	t.Helper()
	for p := range partitions {
		var first map[int64][sha256.Size]byte
		var who []string
		for _, n := range c.nodes {
			if len(n.segments(topic, p)) == 0 {
				continue
			}
			who = append(who, fmt.Sprint(n.id))
			b, err := n.batches(topic, p)
			if err != nil {
				t.Errorf("node %d: %v", n.id, err)
				continue
			}
			if first == nil {
				first = b
				continue
			}
			if len(b) != len(first) {
				t.Errorf("%s-%d: node %d holds %d batches, node %s %d", topic, p, n.id, len(b), who[0], len(first))
			}
			for base, sum := range b {
				if other, ok := first[base]; ok && other != sum {
					t.Errorf("%s-%d: nodes %d and %s differ at offset %d", topic, p, n.id, who[0], base)
					break
				}
			}
		}
		if len(who) < 3 {
			t.Errorf("%s-%d is on nodes %s only", topic, p, strings.Join(who, " "))
		}
	}
}

// flip turns one bit in the middle of a file.
func flip(file string) error {
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	return flipAt(file, info.Size()/2)
}

// lastBatchPosition returns where the last whole batch of a segment begins.
func lastBatchPosition(file string) (int64, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	last := 0
	for rest := content; ; {
		_, after, err := batch.Next(rest)
		if err != nil {
			return int64(last), nil //nolint:nilerr // zeroes or an append under way follow the last batch
		}
		last, rest = len(content)-len(rest), after
	}
}

func flipAt(file string, at int64) error {
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		return err
	}
	b[0] ^= 4
	if _, err := f.WriteAt(b[:], at); err != nil {
		return err
	}
	return f.Sync()
}
