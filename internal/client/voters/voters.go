// SPDX-License-Identifier: Apache-2.0

// Package voters changes the voters of the controller quorum.
package voters

import (
	"context"
	"encoding/base64"
	"fmt"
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

	// The quorum has a voter fewer between the two requests, so an interruption does not stop there.
	ctx, cancel = client.Uninterrupted(ctx)
	defer cancel()
	result := Promoted{ID: id, Directory: DirectoryText(c.observer.ReplicaDirectoryID)}
	if c.voter != nil {
		result.Before = DirectoryText(c.voter.ReplicaDirectoryID)
		if err := Remove(ctx, cl, id, c.voter.ReplicaDirectoryID); err != nil {
			return result, fmt.Errorf("remove the voter with directory %s: %w", result.Before, err)
		}
	}

	if err := add(ctx, cl, id, c); err != nil {
		return result, fmt.Errorf("controller %d may not be a voter yet, so repeat this: %w", id, err)
	}
	return result, nil
}

func add(ctx context.Context, cl kmsg.Requestor, id int32, c candidate) error {
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.VoterID = id
	req.VoterDirectoryID = c.observer.ReplicaDirectoryID
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	req.Listeners = c.listeners
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	return kafkaError(resp.ErrorCode, resp.ErrorMessage)
}

type replicaState = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

// candidate is what the quorum's leader knows of one node id.
type candidate struct {
	observer  *replicaState
	voter     *replicaState // nil unless a voter has the same id
	listeners []kmsg.AddRaftVoterRequestListener
}

// awaitObserver returns when the node is an observer, and fails if it is none within observerTimeout.
//
// The leader goes on listing a directory that has stopped fetching, such as the lost one of a controller that
// was replaced a moment ago. Taking it would remove the working voter, so an observer replaces a voter only
// after it was seen to fetch again.
func awaitObserver(ctx context.Context, cl kmsg.Requestor, id int32) (candidate, error) {
	began := time.Now()
	lastFetch := map[[16]byte]int64{} // by directory
	for {
		quorum, nodes, err := client.DescribeQuorum(ctx, cl.Request)
		if err != nil {
			return candidate{}, err
		}
		timeout := observerTimeout
		if observer := findReplica(quorum.Observers, id); observer != nil {
			voter := findReplica(quorum.CurrentVoters, id)
			before, seen := lastFetch[observer.ReplicaDirectoryID]
			if voter == nil || (seen && observer.LastFetchTimestamp > before) {
				return candidate{observer: observer, voter: voter, listeners: listenersOf(nodes, id)}, nil
			}
			lastFetch[observer.ReplicaDirectoryID] = observer.LastFetchTimestamp
			timeout += requestTimeout
		}
		if time.Since(began) > timeout {
			return candidate{}, fmt.Errorf("node %d is not an observer of the controller quorum: it is a voter already, is not started, or has no controller role", id)
		}
		if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
			return candidate{}, err
		}
	}
}

// findReplica returns the replica with an id that has fetched last, or nil.
func findReplica(replicas []replicaState, id int32) (found *replicaState) {
	for i, r := range replicas {
		if r.ReplicaID == id && (found == nil || r.LastFetchTimestamp > found.LastFetchTimestamp) {
			found = &replicas[i]
		}
	}
	return found
}

// listenersOf returns each listener of a node once. The response has the node once for each of its directories.
func listenersOf(nodes []kmsg.DescribeQuorumResponseNode, id int32) (listeners []kmsg.AddRaftVoterRequestListener) {
	seen := map[string]bool{}
	for _, n := range nodes {
		for _, l := range n.Listeners {
			if n.NodeID == id && !seen[l.Name] {
				seen[l.Name] = true
				listeners = append(listeners, kmsg.AddRaftVoterRequestListener{Name: l.Name, Host: l.Host, Port: l.Port})
			}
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
