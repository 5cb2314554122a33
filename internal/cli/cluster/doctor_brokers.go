// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/internaltopic"
)

// checkTimeout is the time for a check that may well be waiting for a broker that hangs.
const checkTimeout = command.RequestTimeout / 2

// clusterSeen is what the checks of a server need to know of its cluster.
type clusterSeen struct {
	addresses []string
	// reportsFiles tells whether any broker has reported its limit of open files.
	reportsFiles bool
	// reportsFullShares tells whether any broker has reported full share partitions.
	reportsFullShares bool
}

// freshlyChecked are the kinds that checks ask each broker about. The brokers' reports have them too, but a few seconds late,
// so the verdict could still name a fault that the user has just corrected.
var freshlyChecked = []diagnose.Kind{
	diagnose.SessionTimeoutsDiffer, diagnose.JournalDiskUnsuitable, diagnose.DirectoryEmptied, diagnose.TakeoverUnfinished,
	diagnose.FilesExposed, diagnose.ServiceFailed, diagnose.ServiceTopicUnsuitable, diagnose.DeadLettersBlocked, diagnose.RecordsRepaired,
}

// diagnoseCluster prints the verdict of the judge, after the checks of what no broker can know, such as whether its
// advertised address can be reached from here.
func diagnoseCluster(ctx context.Context, c *command.Connection, seeds []string) (list []Finding, seen clusterSeen) {
	options, err := c.Quiet().Options()
	if err != nil {
		return clientFinding(err), seen
	}
	d := &doctor{options: options}
	failures := d.findSeed(ctx, seeds)
	if d.meta == nil {
		return failures, seen
	}

	// The facts take longest, so they are collected meanwhile.
	snapshot := &observe.Snapshot{Err: errors.New("the client's options are invalid")}
	var collecting sync.WaitGroup
	collecting.Go(func() {
		d.run(ctx, factsTimeout, func(ctx context.Context, cl *kgo.Client) []Finding {
			snapshot, _ = observe.Once(ctx, cl) // The verdict has the error.
			return nil
		})
	})

	for _, b := range d.meta.Brokers {
		seen.addresses = append(seen.addresses, addressOf(b))
	}
	list, responding := d.checkAddresses(ctx)
	timeout := command.RequestTimeout
	if len(responding) < len(seen.addresses) {
		timeout = checkTimeout
	}
	if len(responding) > 0 {
		list = append(list, d.atBestInformed(ctx, responding).runAll(ctx, timeout, d.checks(c, seen.addresses, responding))...)
	}

	collecting.Wait()
	seen.reportsFiles = slices.ContainsFunc(snapshot.Facts.Brokers, func(b diagnose.Broker) bool { return b.FileLimit > 0 })
	found := verdictFindings(snapshot, list, freshlyChecked...)
	seen.reportsFullShares = slices.ContainsFunc(found, func(f Finding) bool { return f.Kind == diagnose.SharePartitionsFull })
	return append(list, found...), seen
}

// doctor runs checks of a cluster. Its fields do not change after findSeed.
type doctor struct {
	options []kgo.Opt
	seed    string
	meta    *kmsg.MetadataResponse
}

type check func(context.Context, *kgo.Client) []Finding

// run gives a check its own connections, because a request that hangs holds up all later ones on the same connection.
func (d *doctor) run(ctx context.Context, timeout time.Duration, do check) []Finding {
	cl, err := kgo.NewClient(append(slices.Clip(d.options), kgo.SeedBrokers(d.seed))...)
	if err != nil {
		return clientFinding(err)
	}
	defer cl.Close()

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return do(ctx, cl)
}

// runAll runs checks at the same time, and returns the findings in their order.
func (d *doctor) runAll(ctx context.Context, timeout time.Duration, checks []check) []Finding {
	found := make([][]Finding, len(checks))
	var running sync.WaitGroup
	for i, do := range checks {
		running.Go(func() { found[i] = d.run(ctx, timeout, do) })
	}
	running.Wait()
	return slices.Concat(found...)
}

func askBrokers(ctx context.Context, send client.Send) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // none
	raw, err := send(ctx, req)
	if err != nil {
		return nil, err
	}
	return raw.(*kmsg.MetadataResponse), nil
}

// findSeed sets the first seed that responds as a broker, and its response. It returns what is wrong with those before.
func (d *doctor) findSeed(ctx context.Context, seeds []string) (failures []Finding) {
	timeout := max(checkTimeout, command.RequestTimeout/time.Duration(len(seeds)))
	for i := 0; i < len(seeds) && d.meta == nil; i++ {
		d.seed = seeds[i]
		failures = append(failures, d.run(ctx, timeout, d.askSeed)...)
	}
	return failures
}

func (d *doctor) askSeed(ctx context.Context, cl *kgo.Client) []Finding {
	meta, err := askBrokers(ctx, cl.SeedBrokers()[0].RetriableRequest)
	if err == nil {
		d.meta = meta
		return nil
	}

	f := Finding{Check: "Kafka protocol", State: stateProblem, Found: client.ErrorText(err),
		Do: "the port accepts connections, but does not respond as a Kafka broker: it may be another service, or a listener with TLS or SASL (--client-config)"}
	if admin.PortOf(err) == diagnose.Expired {
		f = expiredFinding(f.Check, d.seed)
	}
	return []Finding{f}
}

func expiredFinding(what, addr string) Finding {
	return Finding{
		Check: what, State: stateProblem, Kind: diagnose.CertificateEnds, Found: "the certificate at " + addr + " has expired",
		Do: "replace the key store of that listener, and the CA if that has expired; the files are read again without a restart",
	}
}

func addressOf(b kmsg.MetadataResponseBroker) string {
	return net.JoinHostPort(b.Host, fmt.Sprint(b.Port))
}

// checkAddresses returns one finding for each broker, and the brokers that respond.
func (d *doctor) checkAddresses(ctx context.Context) (list []Finding, responding []int32) {
	var checks []check
	for _, b := range d.meta.Brokers {
		checks = append(checks, func(ctx context.Context, cl *kgo.Client) []Finding { return []Finding{d.checkAddress(ctx, cl, b)} })
	}
	list = d.runAll(ctx, checkTimeout, checks)

	for i, b := range d.meta.Brokers {
		f := &list[i]
		if f.State == stateOK {
			responding = append(responding, b.NodeID)
			continue
		}
		advice := fmt.Sprintf("start broker %d if it has stopped; otherwise set its advertised.listeners to a name and port that clients reach", b.NodeID)
		if len(d.meta.Brokers) == 1 {
			advice = fmt.Sprintf("set advertised.listeners of broker %d to a name and port that clients reach, such as %s", b.NodeID, d.seed)
		}
		f.Do = cmp.Or(f.Do, advice)
		f.Kind = cmp.Or(f.Kind, diagnose.BrokerUnreachable)
		f.Nodes = []int32{b.NodeID}
	}
	return list, responding
}

// checkAddress connects to a broker's advertised address and checks the cluster id, because
// another service or another cluster may use that address.
func (d *doctor) checkAddress(ctx context.Context, cl *kgo.Client, b kmsg.MetadataResponseBroker) Finding {
	what := fmt.Sprintf("advertised address of broker %d", b.NodeID)
	addr := addressOf(b)
	problem := func(text string) Finding {
		return Finding{Check: what, State: stateProblem, Found: "the address is " + addr + ", " + text}
	}
	f := dialCheck(ctx, what, addr)
	if f.State != stateOK {
		return problem("which cannot be reached from here: " + f.Found)
	}

	switch meta, err := askBrokers(ctx, cl.Broker(int(b.NodeID)).Request); {
	case admin.PortOf(err) == diagnose.Expired:
		return expiredFinding(what, addr)
	case errors.Is(err, context.DeadlineExceeded):
		return problem("which accepts connections and does not respond: the broker hangs, or another service listens there")
	case err != nil:
		return problem("where a service other than a Kafka broker responds: " + client.ErrorText(err))
	case meta.ClusterID != nil && d.meta.ClusterID != nil && *meta.ClusterID != *d.meta.ClusterID:
		return problem(fmt.Sprintf("where a broker of cluster %s responds, not of %s", *meta.ClusterID, *d.meta.ClusterID))
	}
	f.Found = addr + " " + f.Found
	return f
}

// atBestInformed returns a doctor whose seed has recent metadata, which the one that the user has named may lack.
func (d *doctor) atBestInformed(ctx context.Context, responding []int32) *doctor {
	reports := make([]diagnose.Broker, len(d.meta.Brokers))
	d.run(ctx, brokerTimeout, func(ctx context.Context, cl *kgo.Client) []Finding {
		var asking sync.WaitGroup
		for i, b := range d.meta.Brokers {
			if slices.Contains(responding, b.NodeID) {
				asking.Go(func() { reports[i] = observe.AskBroker(ctx, cl, diagnose.Broker{ID: b.NodeID, Address: addressOf(b)}) })
			}
		}
		asking.Wait()
		return nil
	})
	return &doctor{options: d.options, seed: cmp.Or(bestInformed(reports), d.seed), meta: d.meta}
}

// checks returns those that need a broker that responds.
func (d *doctor) checks(c *command.Connection, addresses []string, responding []int32) []check {
	return []check{
		func(ctx context.Context, cl *kgo.Client) []Finding { return []Finding{checkClock(ctx, cl)} },
		func(ctx context.Context, cl *kgo.Client) []Finding { return checkAccess(ctx, c, cl, addresses) },
		func(ctx context.Context, cl *kgo.Client) []Finding {
			return d.checkTopics(ctx, cl, responding)
		},
		func(ctx context.Context, cl *kgo.Client) []Finding { return d.checkPermissions(ctx, c, cl) },
		func(ctx context.Context, cl *kgo.Client) []Finding { return checkJournalDisks(ctx, cl, responding) },
		func(ctx context.Context, cl *kgo.Client) []Finding {
			return checkSessions(ctx, brokersOf(cl, responding))
		},
		func(ctx context.Context, cl *kgo.Client) []Finding {
			return checkDeadLetterTopics(ctx, cl, responding[0])
		},
		func(ctx context.Context, cl *kgo.Client) []Finding { return checkKeyOrder(ctx, cl, responding[0]) },
		checkConnectors,
		func(ctx context.Context, cl *kgo.Client) []Finding { return checkServiceState(ctx, cl, responding) },
		func(ctx context.Context, cl *kgo.Client) []Finding {
			topics, err := kadm.NewClient(cl).ListTopicsWithInternal(ctx)
			if err != nil {
				return []Finding{upgradeUnknown("the topics", err)}
			}
			return append(checkJavaWorkers(ctx, cl, topics), checkUpgrade(ctx, c.Env, cl, topics)...)
		},
	}
}

func brokersOf(cl *kgo.Client, ids []int32) (brokers []kmsg.Requestor) {
	for _, id := range ids {
		brokers = append(brokers, cl.Broker(int(id)))
	}
	return brokers
}

// checkTopics finds internal topics that cannot be created, and topics that are hidden from the verdict.
func (d *doctor) checkTopics(ctx context.Context, cl *kgo.Client, responding []int32) []Finding {
	a := kadm.NewClient(cl)
	topics, err := a.ListTopicsWithInternal(ctx)
	if err != nil {
		return []Finding{unlistedTopicsFinding(err)}
	}

	// Fenced brokers get replicas too, so an outage is no reason to lower a replication factor.
	v := newClusterView()
	v.fetchBrokers(ctx, cl, kadm.Metadata{})
	registered := max(len(v.Brokers), len(d.meta.Brokers))
	list := checkInternalTopics(ctx, a, responding[0], topics, registered)

	hidden, err := command.FindHiddenTopics(ctx, brokersOf(cl, responding), topics.Has)
	switch {
	case err != nil:
		return append(list, unknownFinding(partitionsCheck, "topics may be hidden from this user: "+client.ErrorText(err)))
	case hidden > 0:
		return append(list, unknownFinding(partitionsCheck, hidden.String()))
	}
	return list
}

// unlistedTopicsFinding is the one unknown result that is a problem, because no client can work without the list of topics.
func unlistedTopicsFinding(err error) Finding {
	return Finding{Check: partitionsCheck, State: stateProblem, Found: client.ErrorText(err), Unknown: true}
}

// checkInternalTopics reads the replication factors from the settings, because Kafka does not report them.
func checkInternalTopics(ctx context.Context, a *kadm.Client, ask int32, topics kadm.TopicDetails, brokers int) (list []Finding) {
	if topics.Has(internaltopic.Offsets) && topics.Has(internaltopic.Transactions) {
		return nil
	}
	found, err := a.DescribeBrokerConfigs(ctx, ask)
	if err != nil || len(found) == 0 {
		return []Finding{unknownFinding("internal topics", fmt.Sprintf("broker %d has not described its settings", ask))}
	}

	topicOf := map[string]string{
		"offsets.topic.replication.factor": internaltopic.Offsets, "transaction.state.log.replication.factor": internaltopic.Transactions,
	}
	for _, c := range found[0].Configs {
		factor, err := strconv.Atoi(c.MaybeValue())
		if topic := topicOf[c.Key]; topic != "" && !topics.Has(topic) && err == nil {
			absent := activity.AbsentTopic{Topic: topic, Setting: c.Key, Factor: factor}
			list = append(list, findingsOf(diagnose.BlockedTopicCauses(absent, brokers)...)...)
		}
	}
	return list
}
