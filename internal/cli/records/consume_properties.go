// SPDX-License-Identifier: Apache-2.0

package records

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/cli/command"
)

const autoCommit = "enable.auto.commit"

// isOff counts a mistyped value as false, because a commit cannot be taken back.
func isOff(value string) bool {
	on, _ := strconv.ParseBool(strings.ToLower(strings.TrimSpace(value)))
	return !on
}

// takeAutoCommit obeys the property only from -X. A file or a profile is often that of an application
// which commits by itself, and scripts that read with such a file rely on the commits.
func (c *consumer) takeAutoCommit() error {
	c.commits = c.group != ""
	value, given := c.Overrides[autoCommit]
	if !given || c.group == "" {
		return nil
	}
	delete(c.Overrides, autoCommit)
	c.autoCommitGiven = true

	switch {
	case !isOff(value):
	case c.share:
		return command.Usagef("%s=%s does not apply to a share group, which takes the records that it prints. "+
			"To see the waiting records without taking them: %s", autoCommit, command.EscapeControls(value), c.peekCommand())
	default:
		c.commits = false
		fmt.Fprintf(c.Env.Err, "note: with %s=%s, the offsets of group %s stay as they are\n", autoCommit, value, c.group)
	}
	return nil
}

// reportIgnoredProperties names the properties of the file or the profile that promise more caution than the command has.
func (c *consumer) reportIgnoredProperties() {
	p, err := c.Properties()
	if err != nil || c.share {
		return // Connecting reports the error.
	}
	origin := c.File
	if c.UsedProfile != "" {
		origin = "profile " + c.UsedProfile
	}

	if value, isSet := p[autoCommit]; isSet && isOff(value) && c.commits && !c.autoCommitGiven {
		fmt.Fprintf(c.Env.Err, "warning: this command commits the offsets of group %s, although %s has %s=%s. "+
			"To commit nothing, add -X %[3]s=false\n", c.group, origin, autoCommit, value)
	}
	if strings.EqualFold(strings.TrimSpace(p["isolation.level"]), "read_committed") && !c.isolationGiven {
		fmt.Fprintf(c.Env.Err, "warning: this command also prints the records of open and aborted transactions, although %s has "+
			"isolation.level=read_committed. To leave them out, add --committed\n", origin)
	}
}
