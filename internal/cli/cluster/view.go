// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/bytesize"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/observe"
	"gregor/internal/client/reassign"
	"gregor/internal/client/usage"
	"gregor/internal/config"
	"gregor/internal/diagnose"
	"gregor/internal/protocol/extension"
)

// clusterView is the state of a cluster as a client can see it. It is combined from several responses,
// which are not from the same moment.
type clusterView struct {
	ID           string
	Controller   int32
	Voters       []int32
	LateVoters   []int32      // voters that lag behind the metadata log
	Brokers      []brokerView // by id
	Partitions   []partitionView
	hidden       command.HiddenTopics // These are not in Partitions.
	Moving       map[client.TopicPartition]reassign.Ongoing
	Features     []featureStatus     // that can be upgraded; set by status only
	dirs         map[int32][]dirView // the log directories of brokers that respond
	quorum       diagnose.Quorum
	lostVotes    []string                                                // see findLostVotes
	logs         map[client.TopicPartition]map[int32]logView             // by broker
	damage       map[client.TopicPartition]map[int32]extension.LogDamage // by broker
	unresponsive map[int32]error                                         // brokers that do not respond
	draining     map[int32]bool                                          // brokers that are being drained
	settings     map[int32]map[string]*string                            // of the brokers that have described them
	throttles    map[string]throttleLists                                // see fetchThrottles; set by status and balance
	snapshot     *observe.Snapshot                                       // see fetchReports
	stalled      map[replicaLink]bool                                    // see markStalled; set by status only
}

func newClusterView() *clusterView {
	return &clusterView{
		dirs:         map[int32][]dirView{},
		logs:         map[client.TopicPartition]map[int32]logView{},
		unresponsive: map[int32]error{},
		draining:     map[int32]bool{},
		settings:     map[int32]map[string]*string{},
	}
}

type brokerView struct {
	ID      int32
	Address string
	Rack    string
	Fenced  bool
}

type partitionView struct {
	client.TopicPartition
	Leader        int32
	Replicas, ISR []int32
	Offline       []int32 // whose log directory or broker is offline
	Eligible      []int32 // eligible leader replicas; set if there is no leader
	Candidates    []int32 // replicas of which it takes two to elect a leader; set if there is no leader
	Bytes         int64   // of the largest replica
}

// logView is one replica's log.
type logView struct {
	bytes, lag   int64
	isOnFullDisk bool
}

// brokerTimeout is how long one broker may take to respond.
const brokerTimeout = 3 * time.Second

// viewCluster fails if topics are hidden from the user. Without them a broker would seem drained, or safe to stop.
func viewCluster(ctx context.Context, cl *kgo.Client, adm *kadm.Client) (*clusterView, error) {
	v, err := viewVisible(ctx, cl, adm)
	if err == nil && v.hidden > 0 {
		return nil, errors.New(v.hidden.String())
	}
	return v, err
}

// viewVisible only counts the hidden topics. It does not know the reassignments if the quorum has no leader.
func viewVisible(ctx context.Context, cl *kgo.Client, adm *kadm.Client) (*clusterView, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*command.RequestTimeout)
	defer cancel()
	v := newClusterView()
	md, err := adm.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	v.ID, v.Controller = md.Cluster, md.Controller
	v.fetchBrokers(ctx, cl, md)
	v.fetchLogDirs(ctx, cl)
	v.fetchQuorum(ctx, cl)
	if !v.quorum.Leaderless {
		if v.Moving, err = reassign.List(ctx, cl.Request, nil); err != nil {
			return nil, err
		}
	}
	v.fetchSettings(ctx, adm)
	for _, t := range md.Topics.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			pv := partitionView{
				TopicPartition: client.TopicPartition{Topic: t.Topic, Partition: p.Partition},
				Leader:         p.Leader, Replicas: p.Replicas, ISR: p.ISR, Offline: p.OfflineReplicas,
			}
			for _, l := range v.logs[pv.TopicPartition] {
				pv.Bytes = max(pv.Bytes, l.bytes)
			}
			v.Partitions = append(v.Partitions, pv)
		}
	}
	v.fetchEligibleLeaders(ctx, cl)
	if v.hidden, err = v.countHidden(ctx, cl, md.Topics); err != nil {
		return nil, err
	}
	return v, nil
}

func (v *clusterView) countHidden(ctx context.Context, cl *kgo.Client, listed kadm.TopicDetails) (command.HiddenTopics, error) {
	unlisted := map[string]bool{}
	for p := range v.logs {
		if !listed.Has(p.Topic) {
			unlisted[p.Topic] = true
		}
	}
	if len(unlisted) == 0 {
		return 0, nil
	}
	return command.CountHiddenTopics(ctx, cl.Broker(int(v.responding()[0])), unlisted) // A broker that has told of logs responds.
}

// fetchEligibleLeaders finds the eligible leader replicas (KIP-966) and the candidates of partitions without a leader. A
// cluster that does not support the request has none.
func (v *clusterView) fetchEligibleLeaders(ctx context.Context, cl kmsg.Requestor) {
	led := func(p partitionView) bool { return p.Leader >= 0 }
	var topics []string
	for _, p := range v.Partitions {
		if !led(p) && (len(topics) == 0 || topics[len(topics)-1] != p.Topic) {
			topics = append(topics, p.Topic)
		}
	}
	described := map[client.TopicPartition]*kmsg.DescribeTopicPartitionsResponseTopicPartition{}
	for names := range slices.Chunk(topics, 100) {
		if describePartitions(ctx, cl, names, described) != nil {
			return
		}
	}
	for i := range v.Partitions {
		if p := described[v.Partitions[i].TopicPartition]; p != nil {
			v.Partitions[i].Eligible, v.Partitions[i].Candidates = p.EligibleLeaderReplicas, extension.Candidates(p)
		}
	}
}

// describePartitions adds all partitions of some topics to described. A broker returns them in pages.
func describePartitions(
	ctx context.Context, cl kmsg.Requestor, topics []string,
	described map[client.TopicPartition]*kmsg.DescribeTopicPartitionsResponseTopicPartition,
) error {
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	req.ResponsePartitionLimit = 2000
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
	}

	for {
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for i, p := range t.Partitions {
				described[client.TopicPartition{Topic: command.Deref(t.Topic), Partition: p.Partition}] = &t.Partitions[i]
			}
		}
		if resp.NextCursor == nil {
			return nil
		}
		req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: resp.NextCursor.Topic, Partition: resp.NextCursor.Partition}
	}
}

// fetchBrokers lists the registered brokers, including fenced ones if the cluster returns them.
func (v *clusterView) fetchBrokers(ctx context.Context, cl *kgo.Client, md kadm.Metadata) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := req.RequestWith(ctx, cl)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil { // an old cluster
		for _, b := range md.Brokers {
			v.Brokers = append(v.Brokers, brokerView{
				ID: b.NodeID, Address: fmt.Sprintf("%s:%d", b.Host, b.Port), Rack: command.Deref(b.Rack), Fenced: false,
			})
		}
	} else {
		for _, b := range resp.Brokers {
			v.Brokers = append(v.Brokers, brokerView{
				ID: b.NodeID, Address: fmt.Sprintf("%s:%d", b.Host, b.Port), Rack: command.Deref(b.Rack), Fenced: b.IsFenced,
			})
		}
	}
	slices.SortFunc(v.Brokers, func(a, b brokerView) int { return cmp.Compare(a.ID, b.ID) })
}

// fetchQuorum takes one failure for an election or a broker's broken link, and a second one for a lost majority.
func (v *clusterView) fetchQuorum(ctx context.Context, cl *kgo.Client) {
	var first, last kmsg.Requestor = cl, cl
	up := v.responding()
	if len(up) > 0 {
		first = cl.Broker(int(up[0]))
		last = cl.Broker(int(up[len(up)-1]))
	}
	p, err := admin.AskQuorum(ctx, first)
	if errors.Is(err, admin.ErrNoController) {
		p, err = admin.AskQuorum(ctx, last)
	}
	v.quorum.Leaderless = len(up) > 0 && errors.Is(err, admin.ErrNoController)
	if v.quorum.Leaderless {
		v.Controller = -1
	}
	if err != nil {
		if !admin.IsUnsupported(err) {
			v.Controller = -1 // In a cluster with a quorum, Metadata names any broker.
		}
		return // the status is useful without it
	}
	now := time.Now()
	v.findLostVotes(p, now)
	v.Controller = p.LeaderID
	v.quorum = admin.QuorumFacts(p)
	for _, r := range v.quorum.Voters {
		v.Voters = append(v.Voters, r.ID)
		if v.quorum.Behind(r, now) {
			v.LateVoters = append(v.LateVoters, r.ID)
		}
	}
}

// fetchLogDirs asks all unfenced brokers for their logs, in parallel.
func (v *clusterView) fetchLogDirs(ctx context.Context, cl *kgo.Client) {
	var mu sync.Mutex // guards v.logs, v.damage, v.dirs and v.unresponsive
	var wg sync.WaitGroup
	for _, b := range v.Brokers {
		if b.Fenced {
			continue
		}
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
			defer cancel()
			raw, err := cl.Broker(int(b.ID)).Request(ctx, kmsg.NewPtrDescribeLogDirsRequest())
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				v.unresponsive[b.ID] = err
				return
			}
			for _, d := range raw.(*kmsg.DescribeLogDirsResponse).Dirs {
				v.addLogDir(b.ID, d)
			}
		})
	}
	wg.Wait()
}

// addLogDir notes one directory of a broker, and the logs in it.
func (v *clusterView) addLogDir(broker int32, d kmsg.DescribeLogDirsResponseDir) {
	dir := dirView{path: d.Dir, failed: d.ErrorCode != 0, cordoned: d.IsCordoned, total: d.TotalBytes, avail: d.UsableBytes}
	v.dirs[broker] = append(v.dirs[broker], dir)
	for _, t := range d.Topics {
		for _, p := range t.Partitions {
			if p.IsFuture {
				continue
			}
			at := client.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			if v.logs[at] == nil {
				v.logs[at] = map[int32]logView{}
			}
			v.logs[at][broker] = logView{bytes: p.Size, lag: p.OffsetLag, isOnFullDisk: dir.full()}
			v.addDamage(at, broker, &p)
		}
	}
}

// responding returns the unfenced brokers that have described their logs.
func (v *clusterView) responding() (up []int32) {
	for _, b := range v.Brokers {
		if !b.Fenced && v.unresponsive[b.ID] == nil {
			up = append(up, b.ID)
		}
	}
	return up
}

// fetchSettings reads the settings of the brokers, and finds those that are being drained.
func (v *clusterView) fetchSettings(ctx context.Context, adm *kadm.Client) {
	up := v.responding()
	if len(up) == 0 {
		return
	}
	confs, err := adm.DescribeBrokerConfigs(ctx, up...)
	if err != nil {
		return
	}
	for _, c := range confs {
		n, err := strconv.ParseInt(c.Name, 10, 32)
		if err != nil || c.Err != nil {
			continue
		}

		id := int32(n)
		v.settings[id] = map[string]*string{}
		for _, s := range c.Configs {
			v.settings[id][s.Key] = s.Value
		}
		if v.isSet(id, drainSetting) {
			v.draining[id] = true
		}
	}
}

// isSet tells whether a Boolean setting of a broker is known to be true.
func (v *clusterView) isSet(broker int32, setting string) bool {
	return config.IsTrue(command.Deref(v.settings[broker][setting]))
}

// lacksSetting tells whether a broker is known not to have a setting, because it is Apache Kafka.
func (v *clusterView) lacksSetting(broker int32, setting string) bool {
	settings, described := v.settings[broker]
	return described && settings[setting] == nil
}

func (v *clusterView) broker(id int32) (brokerView, bool) {
	for _, b := range v.Brokers {
		if b.ID == id {
			return b, true
		}
	}
	return brokerView{}, false
}

// outOfSyncReason returns why replica r of p is not in sync.
func (v *clusterView) outOfSyncReason(p partitionView, r int32) string {
	b, known := v.broker(r)
	switch {
	case !known:
		return fmt.Sprintf("broker %d is not registered", r)
	case b.Fenced:
		return fmt.Sprintf("broker %d is down", r)
	case v.unresponsive[r] != nil:
		return fmt.Sprintf("broker %d does not respond", r)
	case slices.Contains(p.Offline, r) && v.lacksDirectory(r):
		return fmt.Sprintf("the log directory on broker %d is missing", r)
	case slices.Contains(p.Offline, r):
		return fmt.Sprintf("the log directory on broker %d failed", r)
	}
	l, told := v.logs[p.TopicPartition][r]
	adding := slices.Contains(v.Moving[p.TopicPartition].AddingReplicas, r)
	switch {
	case !told && slices.ContainsFunc(v.dirs[r], func(d dirView) bool { return d.failed }):
		return fmt.Sprintf("broker %d has lost a log directory, and has no log of the partition", r)
	case !told && adding:
		return fmt.Sprintf("broker %d was just added", r)
	case !told:
		return fmt.Sprintf("broker %d has no log of the partition yet", r)
	}
	doing := "is catching up"
	if adding {
		doing = "is copying the partition"
	}
	switch rate := v.throttleOf(p, r); {
	case l.isOnFullDisk:
		doing = "waits for space on its full disk"
	case rate > 0:
		doing += ", throttled to " + throttleText(rate)
	case rate == noThrottle && v.stalled[replicaLink{p.Leader, r}]:
		doing = fmt.Sprintf("gets no records from broker %d", p.Leader)
	}
	if l.lag > 0 {
		return fmt.Sprintf("broker %d %s, %d records behind", r, doing, l.lag)
	}
	if lead := v.logs[p.TopicPartition][p.Leader].bytes; lead > l.bytes {
		return fmt.Sprintf("broker %d %s, %s behind", r, doing, bytesize.Text(lead-l.bytes))
	}
	return fmt.Sprintf("broker %d %s", r, doing)
}

// factor is p's replication factor. Replicas that are being added do not count.
func (v *clusterView) factor(p partitionView) int {
	return len(p.Replicas) - len(v.Moving[p.TopicPartition].AddingReplicas)
}

// outOfSync returns the replicas of p that are not in the in-sync set.
func outOfSync(p partitionView) (out []int32) {
	for _, r := range p.Replicas {
		if !slices.Contains(p.ISR, r) {
			out = append(out, r)
		}
	}
	return out
}

// topicSettings are the settings of one topic by name. They are nil if they could not be read.
type topicSettings map[string]string

func readTopicSettings(ctx context.Context, adm *kadm.Client, topics ...string) map[string]topicSettings {
	all := map[string]topicSettings{}
	described, _ := adm.DescribeTopicConfigs(ctx, topics...)
	for _, t := range described {
		if t.Err != nil {
			continue
		}
		all[t.Name] = topicSettings{}
		for _, s := range t.Configs {
			all[t.Name][s.Key] = s.MaybeValue()
		}
		if usage.IsEverAllButOne(t.Configs) {
			all[t.Name][config.FormerFlushReplicas] = config.FlushAllButOne
		}
	}
	return all
}

// minInSync returns min.insync.replicas, or 0 if it is unknown.
func (s topicSettings) minInSync() int {
	n, _ := config.Integer(s["min.insync.replicas"])
	return int(n)
}
