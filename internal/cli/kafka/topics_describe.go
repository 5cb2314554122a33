// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/javahash"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/reassign"
)

// topicView is what the descriptions print of a topic, from the newer
// DescribeTopicPartitions (which knows eligible leader replicas) or, at a
// broker that lacks it, from Metadata.
type topicView struct {
	name       string
	id         [16]byte
	partitions []partitionView
}

type partitionView struct {
	id, leader    int32
	replicas, isr []int32
	elr, lastElr  []int32 // nil: not known
	hasElr        bool
	adding        []int32
	removing      []int32
	moving        bool
}

func (p *partitionView) factor() int {
	for _, r := range p.replicas {
		if slices.Contains(p.adding, r) || slices.Contains(p.removing, r) {
			return len(p.replicas) - len(p.adding)
		}
	}
	return len(p.replicas)
}

func (t *topicsTool) view(ctx context.Context, names []string) ([]topicView, error) {
	byName := map[string]*topicView{}
	var order []string
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	for _, n := range names {
		rt := kmsg.NewDescribeTopicPartitionsRequestTopic()
		rt.Topic = n
		req.Topics = append(req.Topics, rt)
	}
	req.ResponsePartitionLimit = 2000
	if t.pageSize.Given {
		req.ResponsePartitionLimit = int32(t.pageSize.Int())
	}

	for {
		resp, err := req.RequestWith(ctx, t.cl)
		if err != nil {
			if admin.IsUnsupported(err) {
				return t.viewByMetadata(ctx, names)
			}
			return nil, client.RequestError(err, "describeTopicPartitions")
		}
		for _, rt := range resp.Topics {
			if rt.Topic == nil {
				continue
			}
			if err := client.CodeError(rt.ErrorCode, nil); err != nil {
				return nil, err
			}
			v := byName[*rt.Topic]
			if v == nil {
				v = &topicView{name: *rt.Topic, id: rt.TopicID}
				byName[*rt.Topic] = v
				order = append(order, *rt.Topic)
			}
			for _, p := range rt.Partitions {
				v.partitions = append(v.partitions, partitionView{
					id: p.Partition, leader: p.LeaderID, replicas: p.Replicas, isr: p.ISR,
					elr: p.EligibleLeaderReplicas, lastElr: p.LastKnownELR, hasElr: true,
				})
			}
		}
		next := resp.NextCursor
		if next == nil {
			break
		}
		c := kmsg.NewDescribeTopicPartitionsRequestCursor()
		c.Topic, c.Partition = next.Topic, next.Partition
		req.Cursor = &c
		req.Topics = slices.DeleteFunc(req.Topics, func(rt kmsg.DescribeTopicPartitionsRequestTopic) bool {
			return rt.Topic < next.Topic
		})
	}

	var out []topicView
	for _, n := range order {
		out = append(out, *byName[n])
	}
	return out, nil
}

func (t *topicsTool) viewByMetadata(ctx context.Context, names []string) ([]topicView, error) {
	topics, err := t.adm.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return nil, client.RequestError(err, "describeTopics")
	}
	var out []topicView
	for _, d := range topics.Sorted() {
		if d.Err != nil {
			return nil, client.WithMessage(d.Err, nil)
		}
		v := topicView{name: d.Topic, id: d.ID}
		for _, p := range d.Partitions.Sorted() {
			v.partitions = append(v.partitions, partitionView{id: p.Partition, leader: p.Leader, replicas: p.Replicas, isr: p.ISR})
		}
		out = append(out, v)
	}
	return out, nil
}

func (t *topicsTool) doDescribe(ctx context.Context) error {
	var names []string
	var wanted [16]byte
	byID := false
	if t.topicID.Given {
		id, err := java.ParseUUID(t.topicID.Value())
		if err != nil {
			return err
		}
		wanted = id
		byID = id != [16]byte{}
	}

	if byID {
		all, err := t.adm.ListTopicsWithInternal(ctx)
		if err != nil {
			return client.RequestError(err, "listTopics")
		}
		for _, d := range all {
			if d.ID == wanted && !(t.noInternal.Given && d.IsInternal) {
				names = append(names, d.Topic)
			}
		}
		if len(names) == 0 && !t.ifExists.Given {
			return fmt.Errorf("TopicId '%s' does not exist as expected", java.UUIDText(wanted))
		}
	} else {
		var err error
		if names, err = t.names(ctx); err == nil {
			err = t.mustExist(names)
		}
		if err != nil {
			return err
		}
	}
	if len(names) == 0 {
		return nil
	}

	views, err := t.view(ctx, names)
	if err != nil {
		return err
	}
	confs, err := t.adm.DescribeTopicConfigs(ctx, names...)
	if err != nil {
		return client.RequestError(err, "describeConfigs")
	}
	cluster, err := t.adm.BrokerMetadata(ctx)
	if err != nil {
		return client.RequestError(err, "describeCluster")
	}
	live := cluster.Brokers.NodeIDs()
	if moves, err := reassign.List(ctx, t.cl.Request, nil); err == nil {
		for i := range views {
			for j := range views[i].partitions {
				p := &views[i].partitions[j]
				if m, ok := moves[client.TopicPartition{Topic: views[i].name, Partition: p.id}]; ok {
					p.moving, p.adding, p.removing = true, m.AddingReplicas, m.RemovingReplicas
				}
			}
		}
	}

	for _, v := range javahash.Order(views, len(views), func(v topicView) int32 { return javahash.String(v.name) }) {
		conf, err := confs.On(v.name, nil)
		if err == nil {
			err = conf.Err
		}
		if err != nil {
			return client.WithMessage(err, &conf.ErrMessage)
		}
		slices.SortFunc(v.partitions, func(a, b partitionView) int { return int(a.id - b.id) })
		t.print(v, conf.Configs, live)
	}
	return nil
}

func (t *topicsTool) print(v topicView, conf []kadm.Config, live []int32) {
	var own []string
	minISR := 1
	for _, c := range javahash.Order(conf, 16, func(c kadm.Config) int32 { return javahash.String(c.Key) }) {
		if c.Source != kmsg.ConfigSourceDefaultConfig {
			val := "null"
			if c.Value != nil {
				val = *c.Value
			}
			own = append(own, c.Key+"="+val)
		}
		if c.Key == "min.insync.replicas" && c.Value != nil {
			minISR, _ = strconv.Atoi(*c.Value)
		}
	}

	only := t.unavailable.Given || t.underReplicated.Given || t.underMin.Given || t.atMin.Given
	if !only && (!t.changed.Given || len(own) > 0) && len(v.partitions) > 0 {
		t.env.printf("Topic: %s", v.name)
		if v.id != [16]byte{} {
			t.env.printf("\tTopicId: %s", java.UUIDText(v.id))
		}
		t.env.printf("\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n", len(v.partitions), v.partitions[0].factor(), strings.Join(own, ","))
	}
	if t.changed.Given {
		return
	}

	for _, p := range v.partitions {
		led := p.leader >= 0
		show := !only ||
			(t.underReplicated.Given && p.factor() > len(p.isr)) ||
			(t.unavailable.Given && (!led || !slices.Contains(live, p.leader))) ||
			(t.underMin.Given && (!led || len(p.isr) < minISR)) ||
			(t.atMin.Given && len(p.isr) == minISR)
		if !show {
			continue
		}
		leader := "none"
		if led {
			leader = strconv.Itoa(int(p.leader))
		}
		t.env.printf("\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s", v.name, p.id, leader, java.CommaList(p.replicas), java.CommaList(p.isr))
		if p.moving {
			t.env.printf("\tAdding Replicas: %s\tRemoving Replicas: %s", java.CommaList(p.adding), java.CommaList(p.removing))
		}
		if p.hasElr {
			t.env.printf("\tElr: %s\tLastKnownElr: %s\n", java.CommaList(p.elr), java.CommaList(p.lastElr))
		} else {
			t.env.printf("\tElr: N/A\tLastKnownElr: N/A\n")
		}
	}
}
