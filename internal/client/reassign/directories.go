// SPDX-License-Identifier: Apache-2.0

package reassign

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

// DirState is the log directory of a replica, and the one that it is being moved
// to ("": none).
type DirState struct{ Current, Future string }

// DirStates asks brokers where they keep replicas; those that a broker does
// not have are left out.
func DirStates(ctx context.Context, cl *kgo.Client, replicas []Replica) (map[Replica]DirState, error) {
	out := map[Replica]DirState{}
	byBroker := map[int32]map[client.TopicPartition]bool{}
	for _, r := range replicas {
		if byBroker[r.Broker] == nil {
			byBroker[r.Broker] = map[client.TopicPartition]bool{}
		}
		byBroker[r.Broker][r.TopicPartition] = true
	}
	for broker, wanted := range byBroker {
		req := kmsg.NewPtrDescribeLogDirsRequest()
		for _, tp := range client.SortedPartitions(wanted) {
			if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != tp.Topic {
				rt := kmsg.NewDescribeLogDirsRequestTopic()
				rt.Topic = tp.Topic
				req.Topics = append(req.Topics, rt)
			}
			last := &req.Topics[len(req.Topics)-1]
			last.Partitions = append(last.Partitions, tp.Partition)
		}
		raw, err := cl.Broker(int(broker)).RetriableRequest(ctx, req)
		if err != nil {
			return nil, client.RequestError(err, "describeReplicaLogDirs")
		}
		for _, d := range raw.(*kmsg.DescribeLogDirsResponse).Dirs {
			for _, rt := range d.Topics {
				for _, p := range rt.Partitions {
					tp := client.TopicPartition{Topic: rt.Topic, Partition: p.Partition}
					if !wanted[tp] {
						continue
					}
					r := Replica{tp, broker}
					s := out[r]
					if p.IsFuture {
						s.Future = d.Dir
					} else {
						s.Current = d.Dir
					}
					out[r] = s
				}
			}
		}
	}
	return out, nil
}

// AlterDirs asks brokers to move replicas to other log directories. It returns
// those that a broker accepted, sorted, and those that it refused; what is in
// neither list is not on its broker yet.
func AlterDirs(ctx context.Context, cl *kgo.Client, dirs map[Replica]string) (done, refused []Replica, err error) {
	requests := map[int32]*kmsg.AlterReplicaLogDirsRequest{}
	for _, r := range SortedReplicas(dirs) {
		req := requests[r.Broker]
		if req == nil {
			req = kmsg.NewPtrAlterReplicaLogDirsRequest()
			requests[r.Broker] = req
		}
		i := slices.IndexFunc(req.Dirs, func(d kmsg.AlterReplicaLogDirsRequestDir) bool { return d.Dir == dirs[r] })
		if i < 0 {
			d := kmsg.NewAlterReplicaLogDirsRequestDir()
			d.Dir = dirs[r]
			i = len(req.Dirs)
			req.Dirs = append(req.Dirs, d)
		}
		d := &req.Dirs[i]
		if n := len(d.Topics); n == 0 || d.Topics[n-1].Topic != r.Topic {
			rt := kmsg.NewAlterReplicaLogDirsRequestDirTopic()
			rt.Topic = r.Topic
			d.Topics = append(d.Topics, rt)
		}
		last := &d.Topics[len(d.Topics)-1]
		last.Partitions = append(last.Partitions, r.Partition)
	}
	for broker, req := range requests {
		raw, err := cl.Broker(int(broker)).RetriableRequest(ctx, req)
		if err != nil {
			return nil, nil, client.RequestError(err, "alterReplicaLogDirs")
		}
		for _, rt := range raw.(*kmsg.AlterReplicaLogDirsResponse).Topics {
			for _, p := range rt.Partitions {
				r := Replica{client.TopicPartition{Topic: rt.Topic, Partition: p.Partition}, broker}
				switch err := kerr.ErrorForCode(p.ErrorCode); {
				case err == nil:
					done = append(done, r)
				case !errors.Is(err, kerr.ReplicaNotAvailable):
					refused = append(refused, r)
				}
			}
		}
	}
	slices.SortFunc(done, compareReplicas)
	return done, refused, nil
}
