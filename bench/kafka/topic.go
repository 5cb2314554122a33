// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/raw"
)

// topic has a replica on every node of its cluster, unless it names its replicas.
type topic struct {
	cluster     *cluster
	name        string
	partitions  int
	configs     map[string]string
	disk        string
	lastFollows bool    // The last node leads no partition.
	replicas    []int32 // If it is not empty, these nodes have each partition, and the first leads.
}

func (t topic) replicationFactor() int { return cmp.Or(len(t.replicas), len(t.cluster.nodes)) }

const metadataVersion = 8

func (n *node) knowsBrokers(ctx context.Context, want int) error {
	var response kmsg.MetadataResponse
	request := kmsg.MetadataRequest{Version: metadataVersion, Topics: []kmsg.MetadataRequestTopic{}}
	if err := raw.Ask(ctx, n.addr, &request, &response); err != nil {
		return err
	}
	if len(response.Brokers) != want {
		return fmt.Errorf("%s knows %d of %d brokers", n.addr, len(response.Brokers), want)
	}
	return nil
}

func (t topic) requestCreation(ctx context.Context) error {
	replicas := int16(t.replicationFactor())
	wanted := kmsg.CreateTopicsRequestTopic{Topic: t.name, NumPartitions: int32(t.partitions), ReplicationFactor: replicas}
	if t.lastFollows || len(t.replicas) > 0 {
		wanted.NumPartitions, wanted.ReplicationFactor = -1, -1
		for p := range int32(t.partitions) {
			assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: t.replicas}
			if t.lastFollows {
				assignment.Replicas = []int32{1 + p%2, 2 - p%2, 3}
			}
			wanted.ReplicaAssignment = append(wanted.ReplicaAssignment, assignment)
		}
	}
	for name, value := range t.configs {
		wanted.Configs = append(wanted.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	request := kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{wanted}}
	var response kmsg.CreateTopicsResponse
	if err := raw.Ask(ctx, t.cluster.bootstrap(), &request, &response); err != nil {
		return err
	}
	for _, created := range response.Topics {
		// The topic exists already if an earlier attempt has lost its response.
		if err := kerr.ErrorForCode(created.ErrorCode); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return fmt.Errorf("create topic %s: %w", t.name, err)
		}
	}
	return nil
}

// create returns when all leaders serve their partitions, and all replicas are on the topic's disk.
func (t topic) create(ctx context.Context) error {
	choosesDisk := t.cluster.system == kafka && len(t.cluster.nodes[0].data) > 1
	if choosesDisk {
		if err := t.requestDisk(ctx); err != nil {
			return err
		}
	}
	if err := t.cluster.until(ctx, 20*time.Millisecond, func() error { return t.requestCreation(ctx) }); err != nil {
		return err
	}

	// Checking a wide topic more often would take much of the servers' CPU time.
	pause := max(20*time.Millisecond, time.Duration(t.partitions)*200*time.Microsecond)
	return t.cluster.until(ctx, pause, func() error {
		if want := t.partitions * t.replicationFactor(); choosesDisk && len(t.files("")) != want {
			return fmt.Errorf("%d of the %d replicas of %s are on the disk %s", len(t.files("")), want, t.name, t.disk)
		}
		_, err := t.size(ctx)
		return err
	})
}

// requestDisk names the log directory of replicas that do not exist yet. Kafka answers with errors, but creates them there.
func (t topic) requestDisk(ctx context.Context) error {
	replicas := kmsg.AlterReplicaLogDirsRequestDirTopic{Topic: t.name}
	for p := range int32(t.partitions) {
		replicas.Partitions = append(replicas.Partitions, p)
	}

	for _, n := range t.cluster.nodes {
		dir := kmsg.AlterReplicaLogDirsRequestDir{Dir: n.data[t.disk], Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{replicas}}
		request := kmsg.AlterReplicaLogDirsRequest{Version: 1, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{dir}}
		if err := raw.Ask(ctx, n.addr, &request, new(kmsg.AlterReplicaLogDirsResponse)); err != nil {
			return err
		}
	}
	return nil
}

// leaders returns the partitions by the addresses of their leaders. It fails unless all replicas are in sync, because a
// cluster that has lost one does less work.
func (t topic) leaders(ctx context.Context) (map[string][]int32, error) {
	var response kmsg.MetadataResponse
	request := kmsg.MetadataRequest{Version: metadataVersion, Topics: []kmsg.MetadataRequestTopic{{Topic: &t.name}}}
	if err := raw.Ask(ctx, t.cluster.bootstrap(), &request, &response); err != nil {
		return nil, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != t.partitions {
		return nil, fmt.Errorf("topic %s does not have %d partitions", t.name, t.partitions)
	}
	nodes := t.cluster.nodes
	leaders := map[string][]int32{}
	for _, p := range response.Topics[0].Partitions {
		if p.Leader < 1 || len(p.ISR) != t.replicationFactor() {
			return nil, fmt.Errorf("partition %d of %s has the leader %d and the in-sync replicas %v", p.Partition, t.name, p.Leader, p.ISR)
		}
		addr := nodes[p.Leader-1].addr
		leaders[addr] = append(leaders[addr], p.Partition)
	}
	return leaders, nil
}

// size returns the sum of the end offsets.
func (t topic) size(ctx context.Context) (int, error) {
	leaders, err := t.leaders(ctx)
	if err != nil {
		return 0, err
	}
	total := 0
	for addr, partitions := range leaders {
		ends, err := t.ends(ctx, addr, partitions)
		if err != nil {
			return 0, err
		}
		for _, end := range ends {
			total += int(end)
		}
	}
	return total, nil
}

// ends asks a leader for the end offsets of its partitions.
func (t topic) ends(ctx context.Context, addr string, partitions []int32) (map[int32]int64, error) {
	asked := kmsg.ListOffsetsRequestTopic{Topic: t.name}
	for _, p := range partitions {
		latest := kmsg.ListOffsetsRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, Timestamp: -1}
		asked.Partitions = append(asked.Partitions, latest)
	}

	request := kmsg.ListOffsetsRequest{Version: 5, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{asked}}
	var response kmsg.ListOffsetsResponse
	if err := raw.Ask(ctx, addr, &request, &response); err != nil {
		return nil, err
	}

	ends := map[int32]int64{}
	for _, answered := range response.Topics {
		for _, p := range answered.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("end of partition %d of %s: %w", p.Partition, t.name, err)
			}
			ends[p.Partition] = p.Offset
		}
	}
	return ends, nil
}

func (t topic) requestDeletion(ctx context.Context) error {
	request := kmsg.DeleteTopicsRequest{Version: 3, TimeoutMillis: 60_000, TopicNames: []string{t.name}}
	var response kmsg.DeleteTopicsResponse
	if err := raw.Ask(ctx, t.cluster.bootstrap(), &request, &response); err != nil {
		return err
	}
	for _, deleted := range response.Topics {
		if err := kerr.ErrorForCode(deleted.ErrorCode); err != nil {
			return fmt.Errorf("delete topic %s: %w", t.name, err)
		}
	}
	return nil
}

// awaitRemoval returns when the topic's files are gone, so that removing them is no part of a later round.
func (t topic) awaitRemoval(ctx context.Context) error {
	return t.cluster.until(ctx, 20*time.Millisecond, func() error {
		if left := t.files(""); len(left) > 0 {
			return fmt.Errorf("%s is not removed", left[0])
		}
		return nil
	})
}

// files returns the paths that match a pattern in the partitions' folders on all nodes.
func (t topic) files(pattern string) []string {
	var paths []string
	for _, n := range t.cluster.nodes {
		dir := n.data[t.disk]
		found, _ := fs.Glob(os.DirFS(dir), filepath.Join(t.name+"-*", pattern)) // It fails only for a malformed pattern.
		for _, name := range found {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// evict drops the synced segments from the page cache, except for their ends, where the next round appends. So every round finds
// the same free memory. Otherwise later rounds would pay for reclaiming it, or for pages that a hypervisor has yet to provide.
func (t topic) evict() { evictFiles(t.files("*.log"), 4<<20) }

// evictFiles drops the synced pages of files from the page cache, except for so many bytes at the end of each.
func evictFiles(paths []string, kept int64) {
	const dontNeed = 4
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil || info.Size() <= kept {
			continue
		}
		f, err := os.Open(path)
		if err != nil {
			continue
		}
		_, _, _ = syscall.Syscall6(syscall.SYS_FADVISE64, f.Fd(), 0, uintptr(info.Size()-kept), dontNeed, 0, 0) // This is only advice.
		f.Close()
	}
}
