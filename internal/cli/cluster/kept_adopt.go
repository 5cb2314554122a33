// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/config"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/keptapi"
)

// keptAdopt is one run of gregor cluster kept adopt.
type keptAdopt struct {
	*command.Connection
	topic, as           string
	settings            []string
	replace, incomplete bool

	// request is made once, so that a repeated attempt finds its logs although the brokers have taken them back.
	request *keptapi.Adoption
	// isNew tells that the cluster lacked the topic, and refused lists its partitions that have records of their own.
	isNew   bool
	refused []int32
}

func newKeptAdopt(c *command.Connection) *cobra.Command {
	a := &keptAdopt{Connection: c}
	cmd := &cobra.Command{
		Use: "adopt TOPIC", Short: "take the kept logs of a topic back into the cluster", Args: cobra.ExactArgs(1),
		Long: "Make the kept logs of a topic, which is named by its name or id, the replicas of its partitions. The\n" +
			"topic and its partitions are created if the cluster lacks them, with the former settings if a broker\n" +
			"knows them, and without limits of retention. The command deletes no records.",
		Example: "  gregor cluster kept adopt orders\n  gregor cluster kept adopt orders --as orders-recovered",
		RunE: func(cmd *cobra.Command, args []string) error {
			a.topic = args[0]
			return c.WithRequests(cmd.Context(), a.run)
		},
	}

	cmd.Flags().StringVar(&a.as, "as", "", "new name for the topic, if another topic now has its former name")
	cmd.Flags().StringArrayVarP(&a.settings, "config", "c", nil, "configuration of the topic as name=value; may be repeated")
	cmd.Flags().BoolVar(&a.replace, "replace", false, "also replace partitions that have records; their present logs are then kept aside in turn")
	cmd.Flags().BoolVar(&a.incomplete, "incomplete", false, "go on without the logs of brokers that are missing; partitions without any are empty")
	return cmd
}

func (a *keptAdopt) run(ctx context.Context, cl *kgo.Client) (err error) {
	if a.request == nil {
		a.request, err = a.prepare(ctx, cl)
	}
	if err != nil {
		return err
	}

	adopted, err := a.send(ctx, cl)
	if err != nil {
		return err
	}
	if len(adopted) == 0 && len(a.refused) == 0 {
		return fmt.Errorf("nothing was adopted, because the cluster has partitions of %s that this command did not see: "+
			"check that you have the Describe permission on the topic, and try again", a.request.Name)
	}
	if err := a.awaitBrokers(ctx, cl, adopted); err != nil {
		return err
	}

	if len(adopted) > 0 {
		result := map[string]any{"topic": a.request.Name, "topic_id": a.request.Logs[0].TopicID, "partitions": adopted}
		if err := a.PrintResult(result, "%s has its kept logs again, in partitions %s", a.request.Name, command.JoinIDs(adopted)); err != nil {
			return err
		}
		a.advise()
	}
	if len(a.refused) > 0 {
		return fmt.Errorf("partitions %s of %s have records of their own, so their kept logs were not adopted: add --replace, or discard them",
			command.JoinIDs(a.refused), a.request.Name)
	}
	return nil
}

func (a *keptAdopt) prepare(ctx context.Context, cl *kgo.Client) (*keptapi.Adoption, error) {
	settings, err := command.ParseSettings(config.Topics, a.settings)
	if err != nil {
		return nil, command.Usage(err)
	}
	view, err := readKept(ctx, cl)
	if err != nil {
		return nil, err
	}
	logs, err := view.ofTopic(a.topic)
	if err != nil {
		return nil, err
	}
	if err := view.incomplete(); err != nil && !a.incomplete {
		return nil, fmt.Errorf("%w\nthey may be the most recent ones: start the broker, or add --incomplete", err)
	}

	req := &keptapi.Adoption{Name: cmp.Or(a.as, logs[0].Topic), Logs: logs, Incomplete: a.incomplete, Settings: map[string]string{}}
	for name, value := range settings {
		req.Settings[name] = *value
	}
	return req, a.compareWithCluster(ctx, kadm.NewClient(cl), req)
}

// compareWithCluster finds the topic of the logs in the cluster, and chooses its partitions that give way to them.
func (a *keptAdopt) compareWithCluster(ctx context.Context, adm *kadm.Client, req *keptapi.Adoption) error {
	topics, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return err
	}
	a.isNew, a.refused = true, nil
	for _, t := range topics {
		if keptapi.FormatID(t.ID) == req.Logs[0].TopicID {
			a.isNew = false
			req.Name = cmp.Or(a.as, t.Topic)
		}
	}

	present, nameIsUsed := topics[req.Name]
	switch {
	case a.isNew && nameIsUsed:
		return fmt.Errorf("the cluster has another topic named %s: choose a name with --as, or delete that topic first", req.Name)
	case !a.isNew && len(req.Settings) > 0:
		return errors.New("the cluster has the topic, so change its configuration with gregor config set")
	case !nameIsUsed:
		return nil
	}

	ends, err := adm.ListEndOffsets(ctx, req.Name)
	if err != nil && !a.replace {
		return err
	}
	for _, index := range slices.Sorted(slices.Values(present.Partitions.Numbers())) {
		if !slices.ContainsFunc(req.Logs, func(l keptapi.Log) bool { return l.Partition == index }) {
			continue
		}
		end, found := ends.Lookup(req.Name, index)
		switch {
		case a.replace || (found && end.Err == nil && end.Offset == 0):
			req.Replace = append(req.Replace, index)
		case !found || end.Err != nil:
			return fmt.Errorf("it is unknown whether partition %d has records; --replace replaces it in any case: %w",
				index, cmp.Or[error](end.Err, kerr.LeaderNotAvailable))
		default:
			a.refused = append(a.refused, index)
		}
	}
	return nil
}

func (a *keptAdopt) send(ctx context.Context, cl *kgo.Client) (adopted []int32, _ error) {
	req := kmsg.NewPtrElectLeadersRequest()
	req.Topics = []kmsg.ElectLeadersRequestTopic{} // Null would mean all partitions to a controller that ignores the tag.
	if err := keptapi.Adopt.SetRequest(&req.UnknownTags, *a.request); err != nil {
		return nil, err
	}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}

	result, err := keptapi.Adopt.Response(&resp.UnknownTags)
	switch {
	case result.Error != "":
		return nil, errors.New(result.Error)
	case resp.ErrorCode != 0:
		return nil, kerr.ErrorForCode(resp.ErrorCode)
	case errors.Is(err, extension.ErrAbsent):
		return nil, errors.New("the active controller is not Gregor, and cannot adopt logs")
	}
	return result.Partitions, err
}

// awaitBrokers waits until each adopted partition serves all records of its most recent log.
func (a *keptAdopt) awaitBrokers(ctx context.Context, cl *kgo.Client, adopted []int32) error {
	for len(adopted) > 0 {
		err := a.checkLeaders(ctx, cl, adopted)
		if err == nil {
			return nil
		}
		if wait.Sleep(ctx, 200*time.Millisecond) != nil {
			return fmt.Errorf("the controller has adopted the logs, and the brokers go on without this command, but %s", err.Error())
		}
	}
	return nil
}

func (a *keptAdopt) checkLeaders(ctx context.Context, cl *kgo.Client, adopted []int32) error {
	var brokers []kmsg.Requestor
	for _, b := range cl.DiscoveredBrokers() {
		brokers = append(brokers, b)
	}
	if err := checkSameLeaderEpochs(ctx, brokers, a.request.Name, adopted); err != nil {
		return err
	}

	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, a.request.Name)
	if err != nil {
		return err
	}

	newest := map[int32]keptapi.Log{}
	for _, l := range a.request.Logs {
		if other, found := newest[l.Partition]; !found || keptapi.Compare(l, other) > 0 {
			newest[l.Partition] = l
		}
	}
	for _, index := range adopted {
		if end, found := ends.Lookup(a.request.Name, index); !found || end.Err != nil || end.Offset < newest[index].End {
			return fmt.Errorf("partition %d does not serve the offsets below %d yet", index, newest[index].End)
		}
	}
	return nil
}

// advise says which settings the operator has to look at.
func (a *keptAdopt) advise() {
	if !a.isNew {
		return
	}
	former := keptapi.Newest(a.request.Logs)
	if former == nil {
		fmt.Fprintf(a.Env.Err, "no broker knew the topic's configuration or its number of partitions. Its records are kept for ever until "+
			"you set retention.ms. If it was tiered, set %s=true and run gregor tier adopt\n", config.RemoteStorageEnable)
		return
	}

	for _, key := range []string{"retention.ms", "retention.bytes"} {
		if _, given := a.request.Settings[key]; !given {
			fmt.Fprintf(a.Env.Err, "%s is -1 until you change it; it was %s\n", key, cmp.Or(former.Settings[key], "the brokers' default"))
		}
	}
}
