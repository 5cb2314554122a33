// SPDX-License-Identifier: Apache-2.0

package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/internal/base/plural"
	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/linkstatus"
)

func linkSync(c *command.Connection) *cobra.Command {
	var timeout time.Duration
	var stopped bool
	cmd := &cobra.Command{
		Use: "sync NAME [GROUP...]", Short: "wait until the present records and offsets of the source are copied", Args: cobra.MinimumNArgs(1),
		Long: "Wait until the link has copied what the source has now, including new topics. Run it between stopping a\n" +
			"group in the source and starting it here. With groups, it fails unless each of them can move.\n" +
			"Without groups, it fails if the link covers a topic that it does not copy.",
		Example: "  gregor link sync old\n  gregor link sync old billing && start-billing",
		RunE: func(cmd *cobra.Command, args []string) error {
			return withLink(cmd, c, args[0], func(ctx context.Context, l *linkClient) error {
				return l.sync(ctx, args[1:], stopped, time.Now().Add(timeout))
			})
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", time.Minute, "how long to wait")
	cmd.Flags().BoolVar(&stopped, "stopped", false, "the groups have stopped: do not watch for commits without members")
	return cmd
}

func (l *linkClient) sync(ctx context.Context, groups []string, stopped bool, until time.Time) error {
	defer l.Env.NoticeIfSlow("waiting for link %s to catch up", l.name)()
	var behind string
	for {
		asked, err := l.askOne(ctx, linkstatus.Request{Action: linkstatus.Sync})
		if err != nil {
			return err
		}
		status, err := l.await(ctx, until, func(s *linkstatus.Link) bool { return s.SyncsDone >= asked.SyncsAsked })
		if errors.Is(err, errLinkTimeout) {
			reason := cmp.Or(status.Unreachable, status.OffsetsWait, behind, "its round has not ended")
			return fmt.Errorf("link %s has not caught up: %s", l.name, command.EscapeControls(reason))
		}
		if err != nil {
			return err
		}
		behind = stillBehind(status, groups, stopped)
		if behind == "" {
			return l.printSynced(status, groups, stopped)
		}
		if time.Now().After(until) {
			return fmt.Errorf("link %s has not caught up: %s", l.name, command.EscapeControls(behind))
		}
		if err := wait.Sleep(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
}

// stillBehind returns what another round may bring for the named groups, or for the whole link.
func stillBehind(status *linkstatus.Link, groups []string, stopped bool) string {
	if status.OffsetsCopied.IsZero() {
		return "another broker has taken over the link"
	}
	for _, g := range status.Groups {
		behind := g.State == linkstatus.GroupBehind && g.Doubt == ""
		undecided := g.Outdated || (g.Doubt == linkstatus.NotSilent && !stopped)
		if (behind && len(groups) == 0) || ((behind || undecided) && slices.Contains(groups, g.ID)) {
			return "group " + g.ID + ": " + g.Advice
		}
	}
	if len(groups) > 0 {
		return ""
	}

	for _, m := range status.Mirrors {
		if m.State == linkstatus.FirstCopy || (m.State == linkstatus.Copying && m.Problem != "") {
			return m.Topic + ": " + m.Advice
		}
	}
	for _, s := range status.Skipped {
		if s.Pending {
			return s.Name + ": " + s.Reason
		}
	}
	return ""
}

func (l *linkClient) printSynced(status *linkstatus.Link, groups []string, stopped bool) error {
	for _, id := range groups {
		i := slices.IndexFunc(status.Groups, func(g linkstatus.Group) bool { return g.ID == id })
		if i < 0 {
			return fmt.Errorf("link %s has no offsets of group %s. It must match %s and no exclusion, have committed in a topic of the link, and be visible to the link's user",
				l.name, id, strings.Join(status.GroupPatterns, " or "))
		}
		// The round began after this command, so its offsets need no confirmation.
		switch g := status.Groups[i]; {
		case g.Doubt == linkstatus.UnknownInterval && !stopped:
			fmt.Fprintf(l.Env.Err, "Make sure that you have stopped %s. %s\n", id, command.EscapeControls(g.Advice))
		case !g.Safe && g.Doubt == "":
			return fmt.Errorf("group %s cannot move now. %s", id, command.EscapeControls(g.Advice))
		}
	}
	if len(groups) > 0 {
		return l.PrintResult(status, "the offsets of %s are copied; start it here", strings.Join(groups, ", "))
	}
	if err := gapsError("link "+l.name+" has not caught up", append(topicGaps(status), groupGaps(status)...)); err != nil {
		return err
	}
	return l.PrintResult(status, "link %s has caught up: %s, %s", l.name,
		plural.Count(len(status.Mirrors), "topic"), plural.Count(len(status.Groups), "group"))
}

// chosenMirrors returns the named mirrors, or all.
func chosenMirrors(status *linkstatus.Link, names []string) ([]linkstatus.Mirror, error) {
	if len(names) == 0 && len(status.Mirrors) == 0 {
		headline := "link " + status.Name + " has no mirrors"
		if gaps := topicGaps(status); len(gaps) > 0 {
			return nil, gapsError(headline, gaps)
		}
		return nil, errors.New(headline)
	}
	if len(names) == 0 {
		return status.Mirrors, nil
	}
	var mirrors []linkstatus.Mirror
	for _, name := range names {
		m := status.Mirror(name)
		if m == nil {
			return nil, fmt.Errorf("topic %s is not a mirror of link %s (see gregor link status)", name, status.Name)
		}
		mirrors = append(mirrors, *m)
	}
	return mirrors, nil
}

func topicsOf(mirrors []linkstatus.Mirror) (names []string) {
	for _, m := range mirrors {
		names = append(names, m.Topic)
	}
	return names
}

func linkPromote(c *command.Connection) *cobra.Command {
	var timeout time.Duration
	var waiver linkstatus.Waiver
	cmd := &cobra.Command{
		Use: "promote NAME [TOPIC...]", Short: "make mirrors writable once they have every record of the source", Args: cobra.MinimumNArgs(1),
		Long: "Stop the producers in the source first. The command waits until the mirrors have every record,\n" +
			"no transaction is open and the groups' offsets are copied. At its time-out a topic stays a mirror.\n" +
			"Producers that are started here meanwhile try again until the topic takes writes.\n\n" +
			"If the source is Gregor, its topics need gregor.read.only=true. Another source needs an ACL that\n" +
			"denies all writes, or a silence of three times the topic's recent pauses, and at least ten seconds.\n\n" +
			"Without topics, all are promoted, and the command fails if the link covers one that it does not copy.",
		Example: "  gregor link promote old orders payments",
		RunE: func(cmd *cobra.Command, args []string) error {
			return withLink(cmd, c, args[0], func(ctx context.Context, l *linkClient) error {
				return l.promote(ctx, args[1:], timeout, waiver)
			})
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", time.Minute, "how long to wait for the last records")
	cmd.Flags().BoolVar(&waiver.Stopped, "stopped", false, "the producers have stopped: do not wait until the source has had no writes for a while")
	cmd.Flags().BoolVar(&waiver.Redeliver, "redeliver", false, "accept that share groups get finished records again")
	return cmd
}

// barrierTimeout is how long a command waits for mirrors that no longer copy to take writes.
const barrierTimeout = time.Minute

func (l *linkClient) promote(ctx context.Context, names []string, timeout time.Duration, waiver linkstatus.Waiver) error {
	whole := len(names) == 0
	before, err := l.status(ctx)
	if err != nil {
		return err
	}
	mirrors, err := chosenMirrors(before, names)
	if err != nil {
		return err
	}
	names = topicsOf(mirrors)
	asked, err := l.askOne(ctx, linkstatus.Request{
		Action: linkstatus.Promote, Topics: names, TimeoutMillis: timeout.Milliseconds(), Waiver: waiver,
	})
	if err != nil {
		return err
	}
	if !before.SourceIsGregor && !before.LastContact.IsZero() {
		l.adviseFence(ctx, names)
	}
	obstacles, told := map[string]string{}, time.Now()
	status, err := l.await(ctx, time.Now().Add(timeout+barrierTimeout), func(s *linkstatus.Link) (done bool) {
		done = true
		for _, name := range names {
			m, begun := s.Mirror(name), asked.Mirror(name)
			// A broker may still show the state before the promotion.
			if m == nil || (m.State != linkstatus.Promoting && m.State != linkstatus.Ending && !m.Since.Before(begun.Since)) {
				continue
			}
			done, obstacles[name] = false, cmp.Or(m.Obstacle, obstacles[name])
			if m.Obstacle != "" && time.Since(told) > 5*time.Second {
				told = time.Now()
				fmt.Fprintf(l.Env.Err, "waiting for %s: %s\n", name, command.EscapeControls(m.Obstacle))
			}
		}
		return done
	})
	if status == nil {
		return err
	}
	if err := l.printEnded(status, names, obstacles, "promoted"); err != nil {
		return err
	}

	gaps := l.ownFences(ctx, names)
	if whole {
		gaps = slices.Concat(gaps, topicGaps(status), groupGaps(status), lateMirrors(status))
	}
	return gapsError("the promotion is done, but incomplete", gaps)
}

// printEnded fails for the first of the topics that takes no writes.
func (l *linkClient) printEnded(status *linkstatus.Link, names []string, obstacles map[string]string, verb string) error {
	mirrors, err := chosenMirrors(status, names)
	if err != nil {
		return err
	}
	writable := slices.DeleteFunc(slices.Clone(mirrors), func(m linkstatus.Mirror) bool { return !m.State.Writable() })
	if len(writable) > 0 {
		if err := l.PrintResult(writable, "%s %s; start the producers here", verb, strings.Join(topicsOf(writable), ", ")); err != nil {
			return err
		}
		if !l.JSON {
			// The groups start here next, so this is the last moment to give them the settings that the link has left out.
			ofGroups := slices.DeleteFunc(slices.Clone(status.Skipped), func(s linkstatus.Skipped) bool {
				return !strings.HasPrefix(s.Name, "settings of group")
			})
			printLines(l.Connection, linkNotes(&linkstatus.Link{Mirrors: writable, Skipped: ofGroups}))
		}
		l.NoteBarrier()
	}
	for _, m := range mirrors {
		switch {
		case m.State == linkstatus.Ending:
			return fmt.Errorf("%s no longer copies, but takes no writes yet. %s", m.Topic, m.Advice)
		case !m.State.Writable():
			return fmt.Errorf("%s stays a mirror. %s", m.Topic, command.EscapeControls(cmp.Or(m.Problem, obstacles[m.Topic], m.Advice)))
		}
	}
	return nil
}

func linkFailover(c *command.Connection) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use: "failover NAME [TOPIC...]", Short: "make mirrors writable at once, because the source is lost", Args: cobra.MinimumNArgs(1),
		Long: "End the copying without asking the source. Records that were not copied are missing, open\n" +
			"transactions are aborted, and groups read again from the offsets that were last copied.\n" +
			"It cannot be undone. Without topics, all mirrors of the link become writable, and the command\n" +
			"then fails if the link covers something that it has not copied.",
		Example: "  gregor link failover primary\n  gregor link failover primary orders --yes",
		RunE: func(cmd *cobra.Command, args []string) error {
			return withLink(cmd, c, args[0], func(ctx context.Context, l *linkClient) error { return l.failover(ctx, args[1:], yes) })
		},
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask")
	return cmd
}

func (l *linkClient) failover(ctx context.Context, names []string, confirmed bool) error {
	before, err := l.status(ctx)
	if err != nil {
		return err
	}
	mirrors, err := chosenMirrors(before, names)
	if err != nil {
		return err
	}
	for _, m := range mirrors {
		fmt.Fprintf(l.Env.Err, "%s: %s\n", m.Topic, possibleLoss(&m))
	}
	whole := len(names) == 0
	var gaps []string
	if whole {
		gaps = append(topicGaps(before), groupGaps(before)...)
	}
	for _, line := range slices.Concat(gaps, failoverWarnings(before)) {
		fmt.Fprintln(l.Env.Err, command.EscapeControls(line))
	}
	if names := promotable(before, mirrors); len(names) > 0 {
		fmt.Fprintf(l.Env.Err, "The source answered the link's last requests. While the source runs, gregor link promote loses nothing of %s.\n",
			strings.Join(names, ", "))
	}
	if !confirmed {
		if err := l.confirmFailover(ctx, before, mirrors); err != nil {
			return err
		}
	}
	names = topicsOf(mirrors)
	if _, err := l.ask(ctx, linkstatus.Request{Action: linkstatus.Failover, Topics: names}); err != nil {
		return err
	}
	status, err := l.await(ctx, time.Now().Add(barrierTimeout), func(s *linkstatus.Link) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return s.Mirror(name) != nil && !s.Mirror(name).State.Writable() })
	})
	if status == nil {
		return err
	}
	if err := l.printEnded(status, names, nil, "failed over to"); err != nil {
		return err
	}

	if whole {
		gaps = append(gaps, lateMirrors(status)...)
	}
	return gapsError("the failover is done, but incomplete", append(gaps, l.ownFences(ctx, names)...))
}

// promotable returns those of the mirrors that can still get the source's last records.
func promotable(l *linkstatus.Link, mirrors []linkstatus.Mirror) (names []string) {
	if l.Unreachable != "" || l.LastContact.IsZero() || l.Paused {
		return nil
	}
	for _, m := range mirrors {
		copies := m.State == linkstatus.FirstCopy || m.State == linkstatus.Copying || m.State == linkstatus.Promoting
		if copies && m.Problem == "" && len(m.Missed) == 0 {
			names = append(names, m.Topic)
		}
	}
	return names
}

func failoverWarnings(l *linkstatus.Link) (lines []string) {
	if l.LastContact.IsZero() {
		lines = append(lines, "The broker that runs the link has not reached the source. Whether that had further topics or groups is unknown.")
	}
	if l.OffsetsCopied.IsZero() {
		lines = append(lines, "Whether and when the offsets of groups were copied is unknown.")
	}
	if l.Paused {
		lines = append(lines, "The link is paused. Whatever the source has taken since is missing.")
	}
	for _, g := range l.Groups {
		if g.State == linkstatus.GroupMoved && g.Missing != "" {
			lines = append(lines, "Group "+g.ID+": "+g.Missing)
		}
	}
	return lines
}

func possibleLoss(m *linkstatus.Mirror) string {
	if m.State.Writable() || m.State == linkstatus.Ending {
		return "its copy has ended already"
	}
	if m.State == linkstatus.Stopped || m.State == linkstatus.Paused {
		return "it is " + string(m.State) + "; it is unknown how many records the source has taken since"
	}

	text := "its lag is not known"
	if m.Lag >= 0 {
		text = "it was " + plural.Count(m.Lag, "record") + " behind when the source last answered"
	}
	if m.State == linkstatus.FirstCopy {
		return text + "; its first copy is not complete"
	}
	if m.LagSeconds > 0 {
		lag := time.Duration(m.LagSeconds * float64(time.Second))
		text += "; what the source took in the last " + diagnose.Duration(lag) + " may be missing"
	}
	return text
}

func (l *linkClient) confirmFailover(ctx context.Context, shown *linkstatus.Link, mirrors []linkstatus.Mirror) error {
	if !l.Env.Prompt {
		return errors.New("a failover may lose records and cannot be undone; add --yes to go on")
	}
	if !l.Env.Confirm(ctx, "Fail over? This cannot be undone.") {
		return errors.New("nothing was changed")
	}

	now, err := l.status(ctx)
	if err != nil {
		return err
	}
	if name := changedMirror(shown, now, mirrors); name != "" {
		return fmt.Errorf("nothing was changed, because the state of %s or of its source has changed since you were asked to confirm; run the command again", name)
	}
	return nil
}

// changedMirror returns a mirror for which the shown loss no longer holds, or "". Lags are not compared, because they change all the
// time while the source takes records.
func changedMirror(shown, now *linkstatus.Link, mirrors []linkstatus.Mirror) string {
	for _, old := range mirrors {
		m := now.Mirror(old.Topic)
		if m == nil || m.State != old.State {
			return old.Topic
		}
		if !slices.Equal(promotable(shown, []linkstatus.Mirror{old}), promotable(now, []linkstatus.Mirror{*m})) {
			return old.Topic
		}
	}
	return ""
}
