// SPDX-License-Identifier: Apache-2.0

package node

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/wire/peer"
)

func TestARequestReachesOnlyTheNodeThatItIsFor(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 2)
	defer v.close()
	v.startAllWhole()

	// The addresses of all nodes lead to node 2.
	pool := peer.NewPool(v.nodes[0].connector.ToControllers(), func(int32) (string, error) { return v.addrs[1], nil })
	defer pool.Close()
	if _, err := peer.Ask[*kmsg.ApiVersionsResponse](t.Context(), pool.To(2), kmsg.NewPtrApiVersionsRequest()); err != nil {
		t.Errorf("a request for node 2: %v, want an answer", err)
	}
	_, err := peer.Ask[*kmsg.ApiVersionsResponse](t.Context(), pool.To(1), kmsg.NewPtrApiVersionsRequest())
	if !errors.Is(err, peer.ErrUnreachable) || !strings.Contains(err.Error(), "another node: 2") {
		t.Errorf("a request for node 1: %v, want that it is not sent to node 2", err)
	}
}
