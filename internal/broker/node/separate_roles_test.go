// SPDX-License-Identifier: Apache-2.0

package node

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/wire/peer"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// startApart starts node 1 as a controller and node 2 as a broker, each with its own settings.
func startApart(t *testing.T, ofController, ofBroker []string) (v *voters, broker *Node) {
	t.Helper()
	v = newVoters(t, 0, "controller", "broker")
	t.Cleanup(v.close)

	var starting sync.WaitGroup
	starting.Go(func() { v.startWhole(0, ofController...) })
	v.startWhole(1, ofBroker...)
	starting.Wait()
	if t.Failed() {
		t.FailNow()
	}

	v.await("the broker", func(n *Node) bool { return inService(n) == 1 })
	return v, v.nodes[1]
}

// askNode sends a request to the listener of node i, from 0.
func askNode[R kmsg.Response](v *voters, i int, req kmsg.Request) R {
	v.t.Helper()
	p := peer.New(peer.Config{}, func() (string, error) { return v.addrs[i], nil })
	defer p.Close()

	resp, err := peer.Ask[R](v.t.Context(), p, req)
	assert.NoError(v.t, err)
	return resp
}

func TestEitherRoleCanDisableTheDeletionOfTopics(t *testing.T) {
	t.Parallel()
	disabled := []string{"delete.topic.enable=false"}
	for role, settings := range map[string][2][]string{"controller": {disabled, nil}, "broker": {nil, disabled}} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			v, broker := startApart(t, settings[0], settings[1])
			v.create(broker, "orders", 1, 1)

			for version, want := range map[int16]*kerr.Error{2: kerr.InvalidRequest, 5: kerr.TopicDeletionDisabled} {
				req := &kmsg.DeleteTopicsRequest{Version: version, TopicNames: []string{"orders"}, TimeoutMillis: 30_000}
				resp := askNode[*kmsg.DeleteTopicsResponse](v, 1, req)
				assert.Equal(t, fmt.Sprint("the error in version ", version), resp.Topics[0].ErrorCode, want.Code)
			}
			assert.Equal(t, "the topic exists", v.nodes[0].Image().Topic("orders") != nil, true)
		})
	}
}

func TestTheTimesOfTheControllerCount(t *testing.T) {
	t.Parallel()
	// By its own file the broker would never have a lease: its elections are longer than its session.
	slow := []string{"controller.quorum.election.timeout.ms=20000", "controller.quorum.fetch.timeout.ms=20000"}
	_, broker := startApart(t, []string{"broker.session.timeout.ms=45000"}, append(slow, "broker.session.timeout.ms=3000"))

	await.True(t, "the lease of the broker", broker.control.inService)
	assert.Equal(t, "the session", broker.control.client.Session(), 45*time.Second)
}

func TestASeparateControllerFindsTheListenerOfBrokers(t *testing.T) {
	t.Parallel()
	inner, outer := meta.Endpoint{Listener: "INNER", Port: 1}, meta.Endpoint{Listener: "OUTER", Port: 2}
	for _, c := range []struct {
		endpoints []meta.Endpoint
		listener  string
		want      meta.Endpoint
	}{
		{[]meta.Endpoint{inner}, "", inner},
		{[]meta.Endpoint{outer, inner}, "INNER", inner},
		{[]meta.Endpoint{outer, inner}, "", meta.Endpoint{}},
		{[]meta.Endpoint{outer}, "INNER", meta.Endpoint{}},
	} {
		got, _ := interBrokerEndpoint(&meta.Broker{Endpoints: c.endpoints}, c.listener)
		assert.Equal(t, fmt.Sprintf("listener %q of %v", c.listener, c.endpoints), got, c.want)
	}
}

func TestCordonsWithASeparateController(t *testing.T) {
	t.Parallel()
	// No heartbeat is due during the test.
	rare := []string{"broker.heartbeat.interval.ms=600000"}
	v, broker := startApart(t, rare, append(rare, "log.dirs=/data,/more,/most"))
	const controllerAt, brokerAt = 0, 1
	alter := func(at int, op kmsg.IncrementalAlterConfigOp, dirs string) error {
		resp := askNode[*kmsg.IncrementalAlterConfigsResponse](v, at, &kmsg.IncrementalAlterConfigsRequest{
			Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "2",
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "cordoned.log.dirs", Op: op, Value: &dirs}},
			}},
		})
		return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	}
	move := func(topic, dir string) int16 {
		resp := askNode[*kmsg.AlterReplicaLogDirsResponse](v, brokerAt, &kmsg.AlterReplicaLogDirsRequest{
			Version: 1,
			Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{
				Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: topic, Partitions: []int32{0}}},
			}},
		})
		return resp.Topics[0].Partitions[0].ErrorCode
	}
	dirOf := func(topic string) string {
		v.create(broker, topic, 1, 1)
		return broker.replicas.table.Named(topic, 0).Log().Dir().Path()
	}

	assert.Equal(t, "a directory for a future topic", move("chosen", "/most"), kerr.UnknownTopicOrPartition.Code)
	assert.Equal(t, "the directory of that topic", dirOf("chosen"), "/most")
	move("late", "/more")

	assert.NoError(t, alter(brokerAt, kmsg.IncrementalAlterConfigOpSet, "/more,/most"))
	v.await("two cordons", func(n *Node) bool { return len(n.Image().Broker(2).Cordoned) == 2 })
	assert.Equal(t, "the directory of a topic whose choice was cordoned since", dirOf("late"), "/data")
	assert.Equal(t, "a move into a cordoned directory", move("late", "/more"), kerr.InvalidReplicaAssignment.Code)
	assert.Equal(t, "a move out of a cordoned directory", move("chosen", "/data"), 0)

	for _, op := range []kmsg.IncrementalAlterConfigOp{kmsg.IncrementalAlterConfigOpSet, kmsg.IncrementalAlterConfigOpAppend} {
		if err := alter(controllerAt, op, "/data"); !errors.Is(err, kerr.InvalidConfig) {
			t.Errorf("%v of another directory at the controller: %v", op, err)
		}
	}
	replaced := askNode[*kmsg.AlterConfigsResponse](v, controllerAt, &kmsg.AlterConfigsRequest{
		Resources: []kmsg.AlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "2",
			Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "cordoned.log.dirs", Value: new("*")}},
		}},
	})
	assert.Equal(t, "AlterConfigs at the controller", replaced.Resources[0].ErrorCode, kerr.InvalidConfig.Code)

	assert.NoError(t, alter(controllerAt, kmsg.IncrementalAlterConfigOpSet, "/most"))
	v.await("one cordon", func(n *Node) bool { return len(n.Image().Broker(2).Cordoned) == 1 })
}

func TestTheNumberOfFetchersChangesWhileTheyRun(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1, "broker")
	defer v.close()
	v.startAllWhole("broker.session.timeout.ms=60000", "min.insync.replicas=2")
	v.await("two brokers", func(n *Node) bool { return inService(n) == 2 })
	const partitions = 16
	follower := v.nodes[1]
	v.create(follower, "t", partitions, 2)
	producer := client(t, follower, kgo.RecordPartitioner(kgo.ManualPartitioner()))

	for _, fetchers := range []int{1, 3, 1} {
		v.configure(follower, "num.replica.fetchers", fmt.Sprint(fetchers))
		await.Until(t, fmt.Sprint(fetchers, " fetchers"), func() (bool, string) {
			busy := follower.replicas.table.BusyFetchers()
			// The leaders may be spread so that one lane of three gets no partition.
			return busy == fetchers || (fetchers == 3 && busy == 2), fmt.Sprint(busy)
		})
		produceToEach(v, producer, "t", partitions)
	}
}

func TestTheLimitOfRequestsDoesNotHoldUpNodes(t *testing.T) {
	t.Parallel()
	low := []string{"socket.request.max.bytes=1000"}
	v, broker := startApart(t, low, low)

	large := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: strings.Repeat("a", 2000), ClientSoftwareVersion: "1"}
	askNode[*kmsg.ApiVersionsResponse](v, 0, large)
	ofClients := peer.New(peer.Config{}, func() (string, error) { return v.addrs[1], nil })
	defer ofClients.Close()
	if _, err := peer.Ask[*kmsg.ApiVersionsResponse](t.Context(), ofClients, large); !errors.Is(err, peer.ErrLost) {
		t.Errorf("a request above the limit at the listener of clients: %v", err)
	}

	if limit := broker.connector.ToControllers().MaxFrame; limit < 1<<30 {
		t.Errorf("responses of other nodes are limited to %d bytes", limit)
	}
}
