// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client/backups"
	"gregor/internal/protocol/backupapi"
)

// progressInterval is the least time between two lines of progress.
const progressInterval = 2 * time.Second

// longCommands may run for hours, so they wait up to outagePatience for a cluster that has answered once.
var longCommands = []string{"restore", "now", "verify"}

const outagePatience = 15 * time.Minute

// backupSession is what gregor backup and gregor restore share.
type backupSession struct {
	*command.Connection
	client *backups.Client

	lastLine    string
	lastPrinted time.Time
}

// withBackups makes the function of a command that runs with a session.
func withBackups(c *command.Connection, run func(context.Context, *backupSession, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		cl, err := c.NewClient(kgo.RequestTimeoutOverhead(backups.Timeout))
		if err != nil {
			return err
		}
		defer cl.Close()

		s := &backupSession{Connection: c, client: backups.New(cl), lastPrinted: time.Now()}
		if slices.Contains(longCommands, cmd.Name()) {
			s.client.Patience = outagePatience
			s.client.Waiting = func(err error) { s.progress("waiting: %s", command.EscapeControls(err.Error())) }
		}
		return run(cmd.Context(), s, args)
	}
}

func (s *backupSession) ask(ctx context.Context, req backupapi.Request) (*backupapi.Response, error) {
	defer s.Env.NoticeIfSlow("waiting for the cluster at %s, or for its store", s.Brokers)()
	resp, err := s.client.Ask(ctx, req)
	return resp, s.explain(err)
}

func (s *backupSession) explain(err error) error {
	if refusal, ok := errors.AsType[*backups.Refusal](err); ok {
		refusal.Reason = command.WithoutControlCodes(refusal.Reason)
		return refusal
	}
	return s.ExplainError(err)
}

// progress prints a line now and then, if it has changed. A quick command prints none.
func (s *backupSession) progress(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	if line != s.lastLine && time.Since(s.lastPrinted) >= progressInterval {
		s.lastLine, s.lastPrinted = line, time.Now()
		fmt.Fprintln(s.Env.Err, line)
	}
}

// confirm asks whether to go on after a warning. Without a terminal it refuses, and says what to do instead.
func (s *backupSession) confirm(warning, instead string) error {
	if !s.Env.Prompt {
		return fmt.Errorf("%s %s", warning, instead)
	}
	fmt.Fprintf(s.Env.Err, "%s Go on? [y/N] ", warning)
	answer, _ := bufio.NewReader(s.Env.In).ReadString('\n') // The end of the input means no.
	answer = strings.ToLower(strings.TrimSpace(answer))
	if answer != "y" && answer != "yes" {
		return errors.New("nothing was changed")
	}
	return nil
}
