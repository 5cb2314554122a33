// SPDX-License-Identifier: Apache-2.0

// Package voters changes the voters of the controller quorum.
package voters

import (
	"context"
	"encoding/base64"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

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
func Promote(ctx context.Context, cl *kgo.Client, id int32) (r Promoted, err error) {
	ctx, cancel := context.WithTimeout(ctx, 3*requestTimeout)
	defer cancel()
	find := func(rs []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) *kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
		for i := range rs {
			if rs[i].ReplicaID == id {
				return &rs[i]
			}
		}
		return nil
	}
	var nodes []kmsg.DescribeQuorumResponseNode
	var voter, observer *kmsg.DescribeQuorumResponseTopicPartitionReplicaState
	for deadline := time.Now().Add(observerTimeout); ; {
		var part kmsg.DescribeQuorumResponseTopicPartition
		if part, nodes, err = client.DescribeQuorum(ctx, cl.Request); err != nil {
			return r, err
		}
		voter, observer = find(part.CurrentVoters), find(part.Observers)
		if observer != nil {
			break
		}
		if time.Now().After(deadline) {
			return r, fmt.Errorf("node %d is not an observer of the controller quorum: it is a voter already, is not started, or has no controller role", id)
		}
		t := time.NewTimer(100 * time.Millisecond)
		select {
		case <-t.C:
		case <-ctx.Done():
			return r, ctx.Err()
		}
	}
	add := kmsg.NewPtrAddRaftVoterRequest()
	add.VoterID, add.VoterDirectoryID, add.TimeoutMillis = id, observer.ReplicaDirectoryID, int32(requestTimeout.Milliseconds())
	for _, n := range nodes {
		for _, l := range n.Listeners {
			if n.NodeID == id {
				x := kmsg.NewAddRaftVoterRequestListener()
				x.Name, x.Host, x.Port = l.Name, l.Host, l.Port
				add.Listeners = append(add.Listeners, x)
			}
		}
	}
	r = Promoted{ID: id, Directory: DirectoryText(observer.ReplicaDirectoryID)}
	if voter != nil {
		r.Before = DirectoryText(voter.ReplicaDirectoryID)
		if err := Remove(ctx, cl, id, voter.ReplicaDirectoryID); err != nil {
			return r, fmt.Errorf("remove the voter with directory %s: %w", r.Before, err)
		}
	}
	resp, err := add.RequestWith(ctx, cl)
	if err == nil {
		err = kafkaError(resp.ErrorCode, resp.ErrorMessage)
	}
	return r, err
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
func Remove(ctx context.Context, cl *kgo.Client, id int32, directory [16]byte) error {
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID = id, directory
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	return kafkaError(resp.ErrorCode, resp.ErrorMessage)
}
