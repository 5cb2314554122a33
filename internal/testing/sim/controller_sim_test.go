// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

package sim

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/seeds"
)

// fencedWithin is within what time after the active controller was killed all other nodes
// must have metadata of a new controller in which its broker is fenced.
const fencedWithin = 500 * time.Millisecond

// TestSimControllerKilled: an active controller that is killed is replaced, and its broker is
// fenced, long before a timeout; connections that are reset change neither the controller
// nor its term, and no broker is fenced.
// Method: check the metadata images of three nodes and a node that is only a broker.
func TestSimControllerKilled(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 2, 3*cost) {
		synctest.Test(t, func(t *testing.T) {
			c, err := Start(Config{Seed: seed, Nodes: 3, Plain: 1, Replicas: 3})
			t.Cleanup(c.Close)
			if err != nil {
				t.Fatal(err)
			}
			for range 4 {
				killController(t, c)
				if t.Failed() {
					break
				}
			}
			if t.Failed() {
				for _, m := range c.machines {
					t.Logf("node %d:\n%s", m.id, m.log)
				}
			}
		})
	}
}

func killController(t *testing.T, c *Cluster) {
	time.Sleep(3 * time.Second) // until all brokers are in service
	id, term := active(t, c)
	for _, m := range c.machines {
		if m.id != id {
			c.net.ResetBetween(c.ip(id), c.ip(m.id))
			c.net.ResetBetween(c.ip(m.id), c.ip(id))
		}
	}
	time.Sleep(time.Duration(c.random.Int64N(int64(3 * time.Second))))
	if again, later := active(t, c); again != id || later != term {
		t.Errorf("after resets: controller %d of term %d became %d of term %d", id, term, again, later)
	}
	if n := inService(c.machines[len(c.machines)-1]); n != len(c.machines) {
		t.Errorf("after resets: %d brokers are in service", n)
	}
	m := c.machines[id-1]
	began := time.Now()
	m.kill()
	fenced := func() bool {
		for _, o := range c.machines {
			if o != m && inService(o) != len(c.machines)-1 {
				return false
			}
		}
		return true
	}
	for !fenced() && time.Since(began) < time.Minute {
		time.Sleep(time.Millisecond)
	}
	took := time.Since(began)
	t.Logf("controller %d was replaced after %v", id, took)
	if took > fencedWithin {
		t.Errorf("controller %d was replaced after %v", id, took)
	}
	m.restart()
	if err := c.AwaitUp(time.Minute); err != nil {
		t.Error(err)
	}
}

// A controller that loses power closes no connection. The brokers that are no controllers must still
// find its successor before their first sessions with that successor end.
func TestSimControllerLosesPower(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 2, cost) {
		synctest.Test(t, func(t *testing.T) { one(t, Config{Seed: seed, Nodes: 3, Plain: 2, Replicas: 3}, cutPowerOfControllers) })
	}
}

func cutPowerOfControllers(t *testing.T, c *Cluster) (wrong []string) {
	for range 4 {
		time.Sleep(10*time.Second + time.Duration(c.random.Int64N(int64(time.Second))))
		id, _ := active(t, c)
		controller, survivor := c.machines[id-1], c.machines[int(id)%c.cfg.Nodes]
		c.Note("controller %d loses power", id)
		controller.crash()

		for began := time.Now(); time.Since(began) < 5*time.Second; time.Sleep(5 * time.Millisecond) {
			if got, want := inService(survivor), len(c.machines)-1; got < want {
				return []string{fmt.Sprintf("%d brokers are in service %v after the power cut, want %d", got, time.Since(began), want)}
			}
		}
		disks{t, c}.start(controller)
	}
	return c.checks.violations()
}

// inService counts the brokers that are not fenced by the metadata of a node.
func inService(m *machine) (n int) {
	node := m.running()
	if node == nil {
		return -1
	}
	for b := range node.Image().Brokers() {
		if !b.Fenced {
			n++
		}
	}
	return n
}

// active requests the active controller and its term.
func active(t *testing.T, c *Cluster) (id, term int32) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
	}
	err := c.operator(func(ctx context.Context, client *kgo.Client) error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return errors.New("a response without the partition")
		}
		id, term = resp.Topics[0].Partitions[0].LeaderID, resp.Topics[0].Partitions[0].LeaderEpoch
		return nil
	})
	if err != nil || id < 1 || int(id) > len(c.machines) {
		t.Fatalf("the active controller is %d: %v", id, err)
	}
	return id, term
}
