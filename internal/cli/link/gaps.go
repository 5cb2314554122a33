// SPDX-License-Identifier: Apache-2.0

package link

import (
	"cmp"
	"errors"
	"strings"

	"gregor/internal/cli/command"
	"gregor/internal/diagnose/linkstatus"
)

// A gap is a sentence about something that a link covers and this cluster lacks. A command about a whole link fails with them.

func gapsError(headline string, gaps []string) error {
	if len(gaps) == 0 {
		return nil
	}
	lines := []string{headline + ":"}
	for _, gap := range gaps {
		lines = append(lines, command.EscapeControls(gap))
	}
	return errors.New(strings.Join(lines, " "))
}

// topicGaps names the topics that lack more than their lag.
func topicGaps(l *linkstatus.Link) (gaps []string) {
	for _, s := range l.Skipped {
		if s.Missing {
			gaps = append(gaps, "Topic "+s.Name+" is not copied. "+s.Reason)
		}
	}
	if len(gaps) > 0 {
		gaps = append(gaps, "(gregor link alter "+l.Name+" --exclude leaves out a topic that is not needed.)")
	}

	for _, m := range l.Mirrors {
		switch {
		case m.State == linkstatus.Stopped, m.State == linkstatus.Paused && !l.Paused, len(m.Written) > 0:
			gaps = append(gaps, "Mirror "+m.Topic+": "+m.Advice)
		case (m.State == linkstatus.FirstCopy || m.InFirstCopy) && m.Lag != 0:
			gaps = append(gaps, "The first copy of "+m.Topic+" is not complete.")
		}
	}
	return gaps
}

// groupGaps names the groups whose offsets are not being copied, except those that have moved.
func groupGaps(l *linkstatus.Link) (gaps []string) {
	if l.OffsetsStalled {
		gaps = append(gaps, "The offsets of groups were held back for over a minute. "+l.OffsetsWait)
	}
	for _, g := range l.Groups {
		if g.Missing != "" && g.State != linkstatus.GroupMoved {
			gaps = append(gaps, "Group "+g.ID+": "+g.Missing)
		}
	}
	return gaps
}

// lateMirrors names the topics that became mirrors while a command was ending the others.
func lateMirrors(l *linkstatus.Link) (gaps []string) {
	for _, m := range l.Mirrors {
		if !m.State.Writable() {
			gaps = append(gaps, "Topic "+m.Topic+" is new, and is still a mirror. "+cmp.Or(m.Problem, "Repeat the command."))
		}
	}
	return gaps
}
