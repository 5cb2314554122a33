// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/sockerr"
	"gregor/internal/client"
	"gregor/internal/diagnose"
)

// ErrNoController is the result of AskQuorum during an election, and while the voters have no majority.
var ErrNoController = errors.New("no controller is active")

// Quorum is a response of DescribeQuorum.
type Quorum struct {
	kmsg.DescribeQuorumResponseTopicPartition
	// Nodes has the voters, and in Gregor also the observers that are controllers.
	Nodes []kmsg.DescribeQuorumResponseNode
}

// AskQuorum describes the quorum through a broker that is known to respond.
func AskQuorum(ctx context.Context, broker kmsg.Requestor) (Quorum, error) {
	const timeout = 4 * time.Second
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	p, nodes, err := client.DescribeQuorum(limited, broker.Request)
	leaderless := err == nil && p.LeaderID < 0
	unanswered := err != nil && ctx.Err() == nil && (limited.Err() != nil || kerr.IsRetriable(err))
	if leaderless || unanswered {
		return Quorum{p, nodes}, ErrNoController
	}
	return Quorum{p, nodes}, err
}

// QuorumFacts converts a response of DescribeQuorum.
func QuorumFacts(p Quorum) diagnose.Quorum {
	q := diagnose.Quorum{
		Leaderless: p.LeaderID < 0, Leader: p.LeaderID, Epoch: p.LeaderEpoch, HighWatermark: p.HighWatermark,
		Voters: replicaFacts(p.CurrentVoters), Observers: replicaFacts(p.Observers),
	}
	for _, n := range p.Nodes {
		q.Controllers = append(q.Controllers, n.NodeID)
	}
	return q
}

func replicaFacts(states []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) []diagnose.Replica {
	var replicas []diagnose.Replica
	for _, s := range states {
		replicas = append(replicas, diagnose.Replica{
			ID: s.ReplicaID, Directory: s.ReplicaDirectoryID, End: s.LogEndOffset,
			LastFetch: timeOrZero(s.LastFetchTimestamp), LastCaughtUp: timeOrZero(s.LastCaughtUpTimestamp),
		})
	}
	slices.SortStableFunc(replicas, func(a, b diagnose.Replica) int { return cmp.Compare(a.ID, b.ID) })
	return replicas
}

// timeOrZero returns the zero time for a timestamp that stands for "never".
func timeOrZero(millis int64) time.Time {
	if millis <= 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis)
}

// TryPort connects to the address of a broker.
func TryPort(ctx context.Context, addr string, timeout time.Duration) (diagnose.Port, error) {
	c, err := (&net.Dialer{Timeout: timeout}).DialContext(ctx, "tcp", addr)
	switch {
	case err == nil:
		return diagnose.Accepts, c.Close()
	case sockerr.Is(err, syscall.ECONNREFUSED):
		return diagnose.Refuses, err
	}
	return diagnose.Unreachable, err
}

// PortOf returns what the error of a request says of the broker's port; NotTried if it says nothing.
func PortOf(err error) diagnose.Port {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case sockerr.Is(err, syscall.ECONNREFUSED):
		return diagnose.Refuses
	case isInvalid && invalid.Reason == x509.Expired && time.Now().After(invalid.Cert.NotAfter): // The reason also means "not yet valid".
		return diagnose.Expired
	}
	return diagnose.NotTried
}
