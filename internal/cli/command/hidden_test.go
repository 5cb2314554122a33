// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

// brokerWithLogs has logs of these topics. It refuses to describe those named secret, and the others have been deleted.
// Without topics it refuses to describe its logs.
type brokerWithLogs []string

func (b brokerWithLogs) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if q, ok := req.(*kmsg.MetadataRequest); ok {
		resp := kmsg.NewPtrMetadataResponse()
		for _, t := range q.Topics {
			code := kerr.UnknownTopicOrPartition.Code
			if strings.HasPrefix(*t.Topic, "secret") {
				code = kerr.TopicAuthorizationFailed.Code
			}
			resp.Topics = append(resp.Topics, kmsg.MetadataResponseTopic{Topic: t.Topic, ErrorCode: code})
		}
		return resp, nil
	}

	if b == nil {
		return &kmsg.DescribeLogDirsResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code}, nil
	}
	var dir kmsg.DescribeLogDirsResponseDir
	for _, name := range b {
		dir.Topics = append(dir.Topics, kmsg.DescribeLogDirsResponseDirTopic{Topic: name})
	}
	return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{dir}}, nil
}

func TestFindHiddenTopics(t *testing.T) {
	t.Parallel()
	numbered := func(prefix string, n int) (names brokerWithLogs) {
		for i := range n {
			names = append(names, fmt.Sprint(prefix, i))
		}
		return names
	}
	for name, c := range map[string]struct {
		brokers []kmsg.Requestor
		want    string
	}{
		"all are listed":          {[]kmsg.Requestor{brokerWithLogs{"listed"}}, "0"},
		"deleted meanwhile":       {[]kmsg.Requestor{numbered("deleted", 25)}, "0"},
		"on the second broker":    {[]kmsg.Requestor{brokerWithLogs{"listed"}, brokerWithLogs{"secret"}}, "1"},
		"on two brokers":          {[]kmsg.Requestor{brokerWithLogs{"secret"}, brokerWithLogs{"secret"}}, "1"},
		"after many deleted ones": {[]kmsg.Requestor{slices.Concat(numbered("deleted", 25), numbered("secret", 30))}, "30"},
		"logs are refused":        {[]kmsg.Requestor{brokerWithLogs(nil)}, "error: CLUSTER_AUTHORIZATION_FAILED"},
		"no broker":               {nil, "error: no broker"},
	} {
		got, err := FindHiddenTopics(t.Context(), c.brokers, func(topic string) bool { return topic == "listed" })
		assert.Result(t, name, fmt.Sprint(int(got)), err, c.want)
	}
}

// clusterOfTwo has the brokers 1 and 2.
type clusterOfTwo struct{ secondIsFenced, mayDescribeAll bool }

func (c clusterOfTwo) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if q, ok := req.(*kmsg.DescribeClusterRequest); ok {
		brokers := []kmsg.DescribeClusterResponseBroker{{NodeID: 1}}
		if !c.secondIsFenced || q.IncludeFencedBrokers {
			brokers = append(brokers, kmsg.DescribeClusterResponseBroker{NodeID: 2, IsFenced: c.secondIsFenced})
		}
		return &kmsg.DescribeClusterResponse{Brokers: brokers}, nil
	}

	code := kerr.TopicAuthorizationFailed.Code
	if c.mayDescribeAll {
		code = kerr.UnknownTopicOrPartition.Code
	}
	return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{ErrorCode: code}}}, nil
}

func TestCheckStoppedBrokers(t *testing.T) {
	t.Parallel()
	for cluster, want := range map[clusterOfTwo]string{
		{}:                     "",
		{secondIsFenced: true}: "error: broker 2 is out of service",
		{secondIsFenced: true, mayDescribeAll: true}: "",
	} {
		assert.Result(t, fmt.Sprintf("the check of %+v", cluster), "", CheckStoppedBrokers(t.Context(), cluster), want)
	}
}
