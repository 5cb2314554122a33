// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"net"

	"gregor/internal/broker/node/authz"
	"gregor/internal/broker/node/join"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/diagnose/activity"
)

func (n *Node) newTakeover() *takeover.Takeover {
	return takeover.New(takeover.Config{
		FS: n.cfg.FS, Live: n.live, Log: n.log, Now: n.cfg.Now, Features: n.cfg.Features, NewID: join.NewID, Dial: n.dialKafka,
	})
}

// dialKafka never logs in, because a refused login would stop this node.
func (n *Node) dialKafka(ctx context.Context, addr, tlsListener string) (net.Conn, error) {
	dial := n.cfg.Dial
	if dial == nil {
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}
	conn, err := dial(ctx, addr)
	if err != nil || tlsListener == "" {
		return conn, err
	}
	return n.authenticator.Connect(ctx, conn, addr, "SSL", tlsListener)
}

// CheckTakeover makes the checks of a start on Kafka's directories, and writes nothing. It is called in the place of Start.
func (n *Node) CheckTakeover(ctx context.Context) (takeover.Report, error) {
	defer n.logs.Close()
	defer n.authenticator.Close()
	if err := authz.CheckNodeRights(n.live.Broker()); err != nil {
		return takeover.Report{}, err
	}
	if err := n.authenticator.OpenCertificates(ctx); err != nil {
		return takeover.Report{}, err
	}
	if err := n.authenticator.OpenMechanisms(ctx); err != nil {
		return takeover.Report{}, err
	}
	return n.replicas.takeover.Check(ctx)
}

func (n *Node) kafkaFiles() (all []activity.KafkaFiles) {
	for _, h := range n.replicas.takeover.Held() {
		all = append(all, activity.KafkaFiles(h))
	}
	return all
}
