// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/url"
	"time"

	"github.com/go-zookeeper/zk"

	"gregor/internal/cli/command"
	"gregor/internal/cli/container"
)

const (
	zooKeeperSession = 6 * time.Second
	// zooKeeperWait covers the start of ZooKeeper, and the end of the session of a container that was killed.
	zooKeeperWait = 30 * time.Second
)

// noLocalZooKeeper is created by the image's zookeeper-server-start. It shows that ZooKeeper was meant to run in this
// container, and will never answer. A loopback address alone does not: brokers in the host's network share one.
const noLocalZooKeeper = "/tmp/.no-local-zookeeper"

var errOtherBroker = errors.New("another broker uses the same ZooKeeper")

// claimZooKeeper makes sure that only one broker of a file for ZooKeeper runs. Their variables do not tell how many
// there are, and clients would take several single nodes for one cluster. The claim lasts until release is called.
func claimZooKeeper(ctx context.Context, e *command.Env, z container.ZooKeeper) (release func(), err error) {
	conn, _, err := zk.Connect(z.Servers, zooKeeperSession, zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		return func() {}, withoutZooKeeper(e, z, err)
	}

	// The library's requests have no deadline, but end with the connection.
	ctx, cancel := context.WithTimeout(ctx, zooKeeperWait+zooKeeperSession)
	defer cancel()
	defer context.AfterFunc(ctx, conn.Close)()

	err = e.Poll(ctx, zooKeeperWait, func(context.Context) error {
		err := claimCluster(conn, z.Root)
		if errors.Is(err, zk.ErrNoServer) && z.IsLocal() && !isMissing(noLocalZooKeeper) {
			return nil
		}
		return err
	})
	if err == nil {
		return conn.Close, nil
	}

	conn.Close()
	if errors.Is(err, errOtherBroker) {
		return nil, container.SeveralBrokers(err.Error())
	}
	return func() {}, withoutZooKeeper(e, z, err)
}

// zooKeeperNodes is the part of a connection that a claim needs.
type zooKeeperNodes interface {
	Children(path string) ([]string, *zk.Stat, error)
	Create(path string, data []byte, flags int32, acl []zk.ACL) (string, error)
}

func claimCluster(conn zooKeeperNodes, root string) error {
	kafkaBrokers, _, err := conn.Children(root + "/brokers/ids")
	if err != nil && !errors.Is(err, zk.ErrNoNode) {
		return err
	}
	if len(kafkaBrokers) > 0 {
		return errOtherBroker
	}

	_, err = conn.Create("/gregor-single-node"+url.PathEscape(root), nil, zk.FlagEphemeral, zk.WorldACL(zk.PermRead))
	if errors.Is(err, zk.ErrNodeExists) {
		return errOtherBroker
	}
	return err
}

// withoutZooKeeper goes by the broker's id where ZooKeeper cannot be asked, as when its service was removed from the file.
func withoutZooKeeper(e *command.Env, z container.ZooKeeper, cause error) error {
	if z.BrokerID > 1 {
		return container.SeveralBrokers(fmt.Sprintf("its id is %d, and ZooKeeper cannot be asked (%v)", z.BrokerID, cause))
	}

	fmt.Fprintf(e.Err, "warning: it is unknown whether this is the only broker, because ZooKeeper cannot be asked: %v\n", cause)
	return nil
}
