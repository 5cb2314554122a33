// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/observe"
	"gregor/internal/client/voters"
	"gregor/internal/diagnose"
)

// newReplaceController replaces the voter of a controller that was started with an empty disk.
func newReplaceController(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "replace-controller ID", Short: "make a controller that lost its metadata directory a voter again", Args: cobra.ExactArgs(1),
		Long: "For a controller that was started with an empty disk. It is an observer, and the directory that\n" +
			"it lost is still a voter. This removes the lost directory from the voters and adds the new one.\n" +
			"The controller may have a new address. The command succeeds once the new voter works.\n" +
			"With controller.quorum.auto.join.enable=true controllers do this automatically.",
		Example: "  gregor cluster replace-controller 2",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || id < 0 {
				return command.Usagef("%q is no node id", args[0])
			}
			var r voters.Promoted
			err = c.WithClient(cmd.Context(), func(ctx context.Context, cl *kgo.Client, adm *kadm.Client) error {
				if r, err = voters.Promote(ctx, cl, int32(id)); err != nil {
					return err
				}
				return checkOlderBrokers(ctx, cl, adm, r)
			})
			if err != nil {
				return err
			}
			if r.Before == "" {
				return c.PrintResult(r, "controller %d is a voter now, with directory %s", r.ID, r.Directory)
			}
			return c.PrintResult(r, "controller %d is a voter again, with directory %s instead of %s", r.ID, r.Directory, r.Before)
		},
	}
}

// firstReleaseThatLocates is the first release whose nodes find a voter at another address than controller.quorum.voters has.
const firstReleaseThatLocates = 12

// checkOlderBrokers fails if a broker will not reach a new voter. Only the leader has proven that it does.
func checkOlderBrokers(ctx context.Context, cl *kgo.Client, adm *kadm.Client, r voters.Promoted) error {
	ctx, cancel := context.WithTimeout(ctx, 3*command.RequestTimeout)
	defer cancel()
	md, err := adm.BrokerMetadata(ctx)
	if err != nil {
		return fmt.Errorf("controller %d is a voter, but it is unknown whether all nodes reach it: %s", r.ID, client.ErrorText(err))
	}

	v := newClusterView()
	v.fetchBrokers(ctx, cl, md)
	v.Brokers = slices.DeleteFunc(v.Brokers, func(b brokerView) bool { return b.ID == r.ID })
	v.fetchSettings(ctx, adm)
	v.fetchQuorum(ctx, cl)

	listed := map[int32]string{}
	for id, settings := range v.settings {
		addr := listedAddress(command.Deref(settings["controller.quorum.voters"]), r.ID)
		if addr == "" || slices.Contains(r.Addresses, addr) {
			continue
		}
		if minor := releaseOf(observe.AskBroker(ctx, cl, diagnose.Broker{ID: id})); minor < firstReleaseThatLocates {
			listed[id] = addr
		}
	}
	return outdatedLists(listed, v.Controller, r)
}

// listedAddress returns the address of a voter in a value of controller.quorum.voters, or "".
func listedAddress(list string, id int32) string {
	for item := range strings.SplitSeq(list, ",") {
		if addr, ok := strings.CutPrefix(strings.TrimSpace(item), fmt.Sprint(id, "@")); ok {
			return addr
		}
	}
	return ""
}

// outdatedLists takes the other addresses that brokers of older releases have for a new voter. The address that the leader has is
// another name of the voter, because the leader has reached it.
func outdatedLists(listed map[int32]string, leader int32, r voters.Promoted) error {
	var outdated []string
	for _, id := range slices.Sorted(maps.Keys(listed)) {
		if listed[id] != listed[leader] {
			outdated = append(outdated, fmt.Sprintf("%s on node %d", listed[id], id))
		}
	}
	if len(outdated) == 0 {
		return nil
	}
	return fmt.Errorf("controller %d is a voter at %s, but controller.quorum.voters has %s, and releases before 0.12 use only that address. "+
		"The quorum does not survive another failure until you correct that setting and restart those nodes, one at a time",
		r.ID, strings.Join(r.Addresses, ", "), strings.Join(outdated, ", "))
}

// lostVoteAdvice returns the command to run if a controller's metadata directory is not the one that
// is a voter. The command must work as it is pasted.
func (v *clusterView) lostVoteAdvice(id int32) string {
	at := ""
	for _, b := range v.Brokers {
		if !b.Fenced {
			at = " -b " + b.Address
			break
		}
	}
	return fmt.Sprintf("controller %d has a new metadata directory, and the voter is still the old one. To replace it: gregor cluster replace-controller %d%s", id, id, at)
}
