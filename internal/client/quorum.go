// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/config"
)

// Send sends a request to the controller, or wherever it belongs: kgo's Request
// is one.
type Send func(context.Context, kmsg.Request) (kmsg.Response, error)

// DescribeQuorum asks for the state of the metadata log's voters and observers,
// and for where the controllers are.
func DescribeQuorum(
	ctx context.Context, send Send,
) (p kmsg.DescribeQuorumResponseTopicPartition, nodes []kmsg.DescribeQuorumResponseNode, err error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	t := kmsg.NewDescribeQuorumRequestTopic()
	t.Topic = config.MetadataTopic
	t.Partitions = append(t.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	req.Topics = append(req.Topics, t)
	raw, err := send(ctx, req)
	if err != nil {
		return p, nil, err
	}
	resp := raw.(*kmsg.DescribeQuorumResponse)
	if err := CodeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return p, nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return p, nil, fmt.Errorf("DescribeQuorum was answered with %d topics", len(resp.Topics))
	}
	p = resp.Topics[0].Partitions[0]
	return p, resp.Nodes, CodeError(p.ErrorCode, p.ErrorMessage)
}
