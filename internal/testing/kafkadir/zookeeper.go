// SPDX-License-Identifier: Apache-2.0

package kafkadir

import (
	"slices"
	"strings"

	"github.com/go-zookeeper/zk"
)

// ZooKeeper has the content of each node by its path. The parents of a node need not be listed.
type ZooKeeper map[string]string

// Forbidden is the content of a node that may not be read.
const Forbidden = "forbidden"

// Children returns the names below a path.
func (z ZooKeeper) Children(path string) (names []string, _ *zk.Stat, _ error) {
	for other := range z {
		if rest, isBelow := strings.CutPrefix(other, path+"/"); isBelow {
			name, _, _ := strings.Cut(rest, "/")
			names = append(names, name)
		}
	}
	if _, listed := z[path]; !listed && names == nil {
		return nil, nil, zk.ErrNoNode
	}
	slices.Sort(names)
	return slices.Compact(names), &zk.Stat{Pzxid: 1}, nil
}

// Get returns the content of a node.
func (z ZooKeeper) Get(path string) ([]byte, *zk.Stat, error) {
	if z[path] == Forbidden {
		return nil, nil, zk.ErrNoAuth
	}
	_, stat, err := z.Children(path)
	return []byte(z[path]), stat, err
}

// Close does nothing.
func (ZooKeeper) Close() {}
