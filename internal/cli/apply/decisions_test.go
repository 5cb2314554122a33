// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/cli/apply/plan"
	"gregor/internal/client"
	"gregor/internal/testing/assert"
)

func TestBatches(t *testing.T) {
	for _, c := range []struct {
		records []int
		want    string
	}{
		{nil, "[]"},
		{[]int{1000, 1000, 1}, "[[1000 1000] [1]]"},
		{[]int{1, 5000, 1}, "[[1] [5000] [1]]"},
	} {
		assert.Equal(t, fmt.Sprint("batches of ", c.records), fmt.Sprint(batches(c.records, func(n int) int { return n })), c.want)
	}
}

func TestTransientErrors(t *testing.T) {
	for err, want := range map[error]bool{
		io.EOF: true, kerr.NotController: true, kerr.UnknownTopicOrPartition: true, &net.OpError{Err: errors.New("reset")}: true,
		kerr.InvalidConfig: false, kerr.TopicAuthorizationFailed: false, context.Canceled: false,
	} {
		assert.Equal(t, "whether a request is repeated after "+err.Error(), isTransient(fmt.Errorf("wrapped: %w", err)), want)
	}
}

func TestBlamedLine(t *testing.T) {
	topic := manifest.Topic{Entry: manifest.Entry{Line: 1}, PartitionsLine: 2, Config: []manifest.Setting{{Line: 4, Name: "retention.ms"}}}
	for _, c := range []struct {
		err     *kerr.Error
		message string
		want    int
	}{
		{kerr.InvalidPartitions, "", 2},
		{kerr.InvalidReplicationFactor, "", 1},
		{kerr.InvalidConfig, "Invalid value x for configuration retention.ms: not a number", 4},
		{kerr.InvalidConfig, "Invalid local.retention.ms", 1},
	} {
		assert.Equal(t, "the line of "+c.err.Message+" "+c.message, blamedLine(topic, c.err.Code, c.message), c.want)
	}
}

func TestReplicationFactor(t *testing.T) {
	topic := kmsg.MetadataResponseTopic{Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{
		{Partition: 0, Replicas: []int32{1, 2}}, {Partition: 1, Replicas: []int32{1, 2, 3}},
	}}
	assert.Equal(t, "partitions that differ", replicationFactor(topic, nil), 0)
	assert.Equal(t, "during a move", replicationFactor(topic, map[client.TopicPartition]int{{Topic: "t", Partition: 1}: 2}), 2)
}

func TestLacksBroker(t *testing.T) {
	for replica, want := range map[int32]bool{1: false, 2: true} {
		resp := &kmsg.MetadataResponse{
			Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}},
			Topics:  []kmsg.MetadataResponseTopic{{Partitions: []kmsg.MetadataResponseTopicPartition{{Replicas: []int32{1, replica}}}}},
		}
		assert.Equal(t, fmt.Sprint("a broker is down, with a replica on ", replica), lacksBroker(resp), want)
	}
}

func TestPermits(t *testing.T) {
	for operations, want := range map[int32]bool{
		math.MinInt32: true, 1 << kmsg.ACLOperationAlter: true, 1 << kmsg.ACLOperationRead: false,
	} {
		assert.Equal(t, fmt.Sprintf("alter by %#x", operations), permits(operations, kmsg.ACLOperationAlter), want)
	}
}

func TestFlagsOfPruning(t *testing.T) {
	for _, c := range []struct {
		flags pruning
		want  string
	}{
		{pruning{}, ""},
		{pruning{enabled: true, prefixes: []string{"a"}}, ""},
		{pruning{enabled: true, confirmed: true}, "error: needs --prefix"},
		{pruning{prefixes: []string{"a"}}, "error: limits only --prune"},
		{pruning{enabled: true, prefixes: []string{"a", ""}}, "error: not empty"},
		{pruning{enabled: true, prefixes: []string{"a*"}}, "error: has no *"},
	} {
		assert.Result(t, fmt.Sprintf("%+v", c.flags), "", c.flags.checkFlags(), c.want)
	}
}

func TestSummary(t *testing.T) {
	lasting := locatedChange{Change: plan.Change{Irreversible: []string{"why"}}}
	loss := lasting
	loss.LosesData = true

	for want, o := range map[string]outcome{
		"Nothing to change.": {},
		"Nothing to change. 1 declaration is not in effect; see the warnings.": {Unmet: []string{"why"}},
		"Planned 2 changes, 1 with a loss of data. Nothing was changed.":       {Changes: []locatedChange{loss, {}}},
		"Applied 2 changes, 1 with a loss of data; 2 cannot be undone.":        {Applied: true, Changes: []locatedChange{loss, lasting}},
	} {
		assert.Equal(t, "summary", o.String(), want)
	}
}
