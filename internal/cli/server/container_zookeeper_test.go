// SPDX-License-Identifier: Apache-2.0

package server

import (
	"io"
	"testing"

	"github.com/go-zookeeper/zk"

	"gregor/internal/cli/command"
	"gregor/internal/cli/container"
	"gregor/internal/testing/assert"
)

// zooKeeperTree has the children of each path.
type zooKeeperTree map[string][]string

func (z zooKeeperTree) Children(path string) ([]string, *zk.Stat, error) {
	if z[path] == nil {
		return nil, nil, zk.ErrNoNode
	}
	return z[path], nil, nil
}

func (z zooKeeperTree) Create(path string, _ []byte, _ int32, _ []zk.ACL) (string, error) {
	if z[path] != nil {
		return "", zk.ErrNodeExists
	}
	z[path] = []string{}
	return path, nil
}

func TestContainerIsTheOnlyBrokerOfItsZooKeeper(t *testing.T) {
	tree := zooKeeperTree{"/kafka/brokers/ids": {"1"}, "/brokers/ids": {}}
	assert.Equal(t, "the first node", claimCluster(tree, ""), nil)
	assert.Equal(t, "the second node", claimCluster(tree, ""), errOtherBroker)
	assert.Equal(t, "a node of another cluster", claimCluster(tree, "/other"), nil)
	assert.Equal(t, "a node beside Kafka", claimCluster(tree, "/kafka"), errOtherBroker)

	for id, want := range map[int]string{1: "", 2: "error: its id is 2"} {
		err := withoutZooKeeper(&command.Env{Err: io.Discard}, container.ZooKeeper{BrokerID: id}, zk.ErrNoServer)
		assert.Result(t, "without ZooKeeper", "", err, want)
	}
}
