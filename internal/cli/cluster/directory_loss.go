// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
	"gregor/internal/protocol/extension"
)

// lostReplica is what becomes of one partition whose replica was in a lost directory.
type lostReplica struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Outcome   string `json:"outcome"`
	// Found is set if the replica uses a log that the broker has found in another directory.
	Found bool `json:"found,omitempty"`
}

// The values of lostReplica.Outcome.
const (
	startsAgain    = "starts again without the directory's records"
	anotherReplica = "continues on another replica, which may lack records"
	awaitsReplica  = "has no leader until its offline replicas return"
	usesFoundLog   = "continues with the log that was found, unless another replica has a better log"
)

// directoryLoss is one run of the command.
type directoryLoss struct {
	client    *kgo.Client
	broker    int32
	directory string
	onlyFound bool
}

func newAcceptDirectoryLoss(c *command.Connection) *cobra.Command {
	return withDirectoryRun(c, allReplicas, &cobra.Command{
		Use: "accept-directory-loss BROKER DIRECTORY-ID", Short: "give up the records in a missing log directory", Args: cobra.ExactArgs(2),
		Long: "For partitions that have no leader because a broker has started without one of its log\n" +
			"directories. If the disk is merely not mounted, mount it and restart the broker instead.\n" +
			"gregor cluster status prints this command with its arguments.\n\n" +
			"A partition with other replicas gets one of those as its leader, by an unclean election.\n" +
			"If one of those replicas is offline, the partition waits for it. A partition without other\n" +
			"replicas loses all records that were in the directory. A log that the broker has found in another\n" +
			"directory is never replaced: the command adopts it, like gregor cluster adopt-logs.",
		Example: "  gregor cluster accept-directory-loss 3 mC3dY0yQRn2hV1oZk8Xw4A --dry-run",
	})
}

func newAdoptLogs(c *command.Connection) *cobra.Command {
	return withDirectoryRun(c, foundReplicas, &cobra.Command{
		Use: "adopt-logs BROKER DIRECTORY-ID", Short: "serve partition folders that were moved to another disk", Args: cobra.ExactArgs(2),
		Long: "For partitions that have no leader because their folders were moved without the other files\n" +
			"of their log directory. gregor cluster status prints this command with its arguments.\n\n" +
			"The broker cannot prove that such logs are complete. If they are older copies, or were moved\n" +
			"after a crash, the newest records are lost. The command is refused if the broker knows of\n" +
			"such a crash. A partition with other replicas gets the replica with the best log as its\n" +
			"leader. Partitions whose folders were not found keep waiting.",
		Example: "  gregor cluster adopt-logs 3 mC3dY0yQRn2hV1oZk8Xw4A --dry-run",
	})
}

// replicaScope selects among the replicas that wait for a missing directory.
type replicaScope int

const (
	allReplicas replicaScope = iota
	foundReplicas
)

// withDirectoryRun completes a command that ends the wait for a missing directory.
func withDirectoryRun(c *command.Connection, scope replicaScope, cmd *cobra.Command) *cobra.Command {
	var dryRun bool
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		id, err := strconv.ParseInt(args[0], 10, 32)
		if err != nil || id < 0 {
			return command.Usagef("%q is no node id", args[0])
		}

		var result []lostReplica
		err = c.WithClient(cmd.Context(), func(ctx context.Context, cl *kgo.Client, _ *kadm.Client) error {
			loss := directoryLoss{client: cl, broker: int32(id), directory: args[1], onlyFound: scope == foundReplicas}
			if result, err = loss.plan(ctx); err != nil || dryRun {
				return err
			}
			return loss.accept(ctx, result)
		})
		if err != nil {
			return err
		}
		return c.PrintResult(result, "%s", directoryLossText(result, scope, dryRun))
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "list the partitions, and change nothing")
	return cmd
}

func directoryLossText(replicas []lostReplica, scope replicaScope, dryRun bool) string {
	var lines []string
	for _, r := range replicas {
		lines = append(lines, fmt.Sprintf("%s-%d %s", r.Topic, r.Partition, r.Outcome))
	}
	if slices.ContainsFunc(replicas, func(r lostReplica) bool { return r.Found }) {
		lines = append(lines, "records that you have trimmed can reappear in the logs that were found, so trim them again")
	}
	if dryRun {
		return strings.Join(append(lines, "nothing was changed"), "\n")
	}
	if scope == foundReplicas {
		return strings.Join(append(lines, "the logs are adopted; if they lack records, reset the offsets of the groups that read them"), "\n")
	}
	return strings.Join(append(lines, "the loss is accepted; reset the offsets of the groups that read these partitions"), "\n")
}

// outcomeOf elects no replica while another one is offline, because that one may have more records.
func outcomeOf(p kmsg.MetadataResponseTopicPartition, broker int32, isFound bool) string {
	switch {
	case slices.ContainsFunc(p.OfflineReplicas, func(r int32) bool { return r != broker }):
		return awaitsReplica
	case isFound:
		return usesFoundLog
	case len(p.Replicas) == 1:
		return startsAgain
	}
	return anotherReplica
}

func (l directoryLoss) ask(ctx context.Context, req activity.DirectoryLossRequest) (*activity.DirectoryLoss, error) {
	req.KnowsFound = true
	resp, err := brokercall.DirectoryLoss.Do(ctx, l.client.Broker(int(l.broker)), req)
	switch {
	case errors.Is(err, extension.ErrAbsent):
		return nil, fmt.Errorf("broker %d is not Gregor, and holds back no partitions", l.broker)
	case err != nil:
		return nil, fmt.Errorf("broker %d: %w", l.broker, err)
	case resp.Error != "":
		return nil, fmt.Errorf("broker %d: %s", l.broker, resp.Error)
	}
	return &resp, nil
}

// states returns the current state of some partitions, without those that are deleted.
func (l directoryLoss) states(ctx context.Context, of map[string][]int32) (map[string][]kmsg.MetadataResponseTopicPartition, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	for topic := range of {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	resp, err := req.RequestWith(ctx, l.client.Broker(int(l.broker)))
	if err != nil {
		return nil, err
	}

	states := map[string][]kmsg.MetadataResponseTopicPartition{}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil, fmt.Errorf("topic %s: %w", *t.Topic, err)
		}
		for _, p := range t.Partitions {
			if _, asked := slices.BinarySearch(of[*t.Topic], p.Partition); asked {
				states[*t.Topic] = append(states[*t.Topic], p)
			}
		}
	}
	return states, nil
}

// plan returns the partitions that wait for the directory, ordered by topic and partition.
func (l directoryLoss) plan(ctx context.Context) (replicas []lostReplica, _ error) {
	answer, err := l.ask(ctx, activity.DirectoryLossRequest{Directory: l.directory, OnlyFound: l.onlyFound})
	if err != nil {
		return nil, err
	}
	if l.onlyFound && len(answer.Found) == 0 {
		return nil, fmt.Errorf("broker %d has no logs of the directory %s to adopt; it looks for them when it starts", l.broker, l.directory)
	}
	if len(answer.HeldBack) == 0 {
		return nil, fmt.Errorf("no partition of broker %d waits for the directory %s; see gregor cluster status", l.broker, l.directory)
	}
	states, err := l.states(ctx, answer.HeldBack)
	if err != nil {
		return nil, err
	}

	for topic, partitions := range states {
		for _, p := range partitions {
			_, isFound := slices.BinarySearch(answer.Found[topic], p.Partition)
			outcome := outcomeOf(p, l.broker, isFound)
			replicas = append(replicas, lostReplica{Topic: topic, Partition: p.Partition, Outcome: outcome, Found: isFound})
		}
	}
	slices.SortFunc(replicas, func(a, b lostReplica) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return replicas, nil
}

// accept elects the other replicas first. Until the broker has accepted the loss, its own replicas
// are offline, so no election can choose an empty log instead of one with records.
func (l directoryLoss) accept(ctx context.Context, replicas []lostReplica) error {
	if err := l.elect(ctx, replicas, anotherReplica); err != nil {
		return err
	}
	if _, err := l.ask(ctx, activity.DirectoryLossRequest{Directory: l.directory, Accept: true, OnlyFound: l.onlyFound}); err != nil {
		return err
	}
	if err := l.elect(ctx, replicas, usesFoundLog); err != nil {
		return fmt.Errorf("the logs are adopted, but some partitions have no leader yet; see gregor cluster status: %w", err)
	}
	if err := l.elect(ctx, replicas, startsAgain); err != nil {
		return fmt.Errorf("the loss is accepted, but some partitions still need kafka-leader-election --election-type unclean: %w", err)
	}
	return nil
}

// elect requests unclean elections until the partitions with an outcome have leaders. A new log
// can be elected only after the broker has reported its directory.
func (l directoryLoss) elect(ctx context.Context, replicas []lostReplica, outcome string) error {
	partitions := map[string][]int32{}
	for _, r := range replicas {
		if r.Outcome == outcome {
			partitions[r.Topic] = append(partitions[r.Topic], r.Partition)
		}
	}
	if len(partitions) == 0 {
		return nil
	}

	for {
		states, err := l.states(ctx, partitions)
		if err != nil {
			return err
		}
		leaderless := leaderlessOf(states)
		if len(leaderless) == 0 {
			return nil
		}
		// An election without the found log would truncate that log to the length of another replica.
		if outcome != usesFoundLog || !lacksCandidate(states) {
			if err := l.electOnce(ctx, leaderless); err != nil {
				return err
			}
		}
		if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("no leader was elected in topic %s: %w", leaderless.Topics()[0], err)
		}
	}
}

// lacksCandidate tells whether a partition without a leader has an offline replica.
func lacksCandidate(states map[string][]kmsg.MetadataResponseTopicPartition) bool {
	for _, partitions := range states {
		for _, p := range partitions {
			if p.Leader < 0 && len(p.OfflineReplicas) > 0 {
				return true
			}
		}
	}
	return false
}

// maxElections keeps a request below the controller's limit of records.
const maxElections = 1000

func leaderlessOf(states map[string][]kmsg.MetadataResponseTopicPartition) (set kadm.TopicsSet) {
	count := 0
	for topic, partitions := range states {
		for _, p := range partitions {
			if p.Leader < 0 && count < maxElections {
				set.Add(topic, p.Partition)
				count++
			}
		}
	}
	return set
}

func (l directoryLoss) electOnce(ctx context.Context, partitions kadm.TopicsSet) error {
	results, err := kadm.NewClient(l.client).ElectLeaders(ctx, kadm.ElectLiveReplica, partitions)
	if err != nil {
		return err
	}

	for _, topic := range results {
		for _, r := range topic {
			if r.Err != nil && !kerr.IsRetriable(r.Err) {
				return fmt.Errorf("elect a leader of %s-%d: %w", r.Topic, r.Partition, r.Err)
			}
		}
	}
	return nil
}

// lacksDirectory tells whether a broker reports a missing log directory.
func (v *clusterView) lacksDirectory(id int32) bool {
	lacks := func(b diagnose.Broker) bool { return b.ID == id && len(b.MissingDirs) > 0 }
	return v.snapshot != nil && slices.ContainsFunc(v.snapshot.Facts.Brokers, lacks)
}

// awaitsDirectory tells whether a broker holds back replicas for a missing log directory.
func (v *clusterView) awaitsDirectory(id int32) bool {
	awaits := func(b diagnose.Broker) bool {
		return b.ID == id && slices.ContainsFunc(b.MissingDirs, func(d activity.MissingDir) bool { return d.HeldBack > 0 })
	}
	return v.snapshot != nil && slices.ContainsFunc(v.snapshot.Facts.Brokers, awaits)
}
