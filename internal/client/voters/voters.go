// SPDX-License-Identifier: Apache-2.0

// Package voters changes the voters of the controller quorum.
package voters

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/client"
)

const requestTimeout = 10 * time.Second

// Promoted is the result of Promote.
type Promoted struct {
	ID        int32  `json:"id"`
	Directory string `json:"directory"`
	Before    string `json:"before"` // "": it was not a voter
}

// observerTimeout is how long a controller that was just started may take to become an observer.
const observerTimeout = 3 * time.Second

// Promote makes an observer a voter. It replaces a voter with the same id and another directory.
func Promote(ctx context.Context, cl kmsg.Requestor, id int32) (Promoted, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*requestTimeout)
	defer cancel()
	c, err := awaitObserver(ctx, cl, id)
	if err != nil {
		return Promoted{}, err
	}
	result := Promoted{ID: id, Directory: DirectoryText(c.observer.ReplicaDirectoryID)}
	if c.voter != nil {
		result.Before = DirectoryText(c.voter.ReplicaDirectoryID)
		if err := Remove(ctx, cl, id, c.voter.ReplicaDirectoryID); err != nil {
			return result, fmt.Errorf("remove the voter with directory %s: %w", result.Before, err)
		}
	}
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.VoterID = id
	req.VoterDirectoryID = c.observer.ReplicaDirectoryID
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	req.Listeners = c.listeners
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return result, err
	}
	return result, kafkaError(resp.ErrorCode, resp.ErrorMessage)
}

type replicaState = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

// candidate is what the quorum's leader knows of one node id.
type candidate struct {
	observer  *replicaState
	voter     *replicaState // nil unless a voter has the same id
	listeners []kmsg.AddRaftVoterRequestListener
}

// awaitObserver returns when the node is an observer, and fails if it is none within observerTimeout.
func awaitObserver(ctx context.Context, cl kmsg.Requestor, id int32) (candidate, error) {
	deadline := time.Now().Add(observerTimeout)
	for {
		quorum, nodes, err := client.DescribeQuorum(ctx, cl.Request)
		if err != nil {
			return candidate{}, err
		}
		if observer := findReplica(quorum.Observers, id); observer != nil {
			return candidate{observer: observer, voter: findReplica(quorum.CurrentVoters, id), listeners: listenersOf(nodes, id)}, nil
		}
		if time.Now().After(deadline) {
			return candidate{}, fmt.Errorf("node %d is not an observer of the controller quorum: it is a voter already, is not started, or has no controller role", id)
		}
		if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
			return candidate{}, err
		}
	}
}

func findReplica(replicas []replicaState, id int32) *replicaState {
	i := slices.IndexFunc(replicas, func(r replicaState) bool { return r.ReplicaID == id })
	if i < 0 {
		return nil
	}
	return &replicas[i]
}

func listenersOf(nodes []kmsg.DescribeQuorumResponseNode, id int32) (listeners []kmsg.AddRaftVoterRequestListener) {
	for _, n := range nodes {
		if n.NodeID != id {
			continue
		}
		for _, l := range n.Listeners {
			listeners = append(listeners, kmsg.AddRaftVoterRequestListener{Name: l.Name, Host: l.Host, Port: l.Port})
		}
	}
	return listeners
}

func kafkaError(code int16, text *string) error {
	err := kerr.ErrorForCode(code)
	if err != nil && text != nil && *text != "" {
		return fmt.Errorf("%s (%w)", *text, err)
	}
	return err
}

// DirectoryText formats the id of a directory.
func DirectoryText(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// Remove takes a voter out of the quorum.
func Remove(ctx context.Context, cl kmsg.Requestor, id int32, directory [16]byte) error {
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID = id, directory
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	return kafkaError(resp.ErrorCode, resp.ErrorMessage)
}
