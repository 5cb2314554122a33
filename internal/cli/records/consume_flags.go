// SPDX-License-Identifier: Apache-2.0

package records

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/position"
	"gregor/internal/service/recordtext"
)

// consumeFlags are those that must be parsed before a consumer can use them.
type consumeFlags struct {
	printFlags
	proto       protoFlags
	from, until string
}

func Consume(e *command.Env) *cobra.Command {
	c := &consumer{ends: map[string]map[int32]int64{}}
	c.Env = e
	var flags consumeFlags
	cmd := c.AddFlags(&cobra.Command{
		Use: "consume TOPIC...", Short: "print records", Args: cobra.MinimumNArgs(1), ValidArgsFunction: c.CompleteTopics,
		Long: "Print the records of topics up to their current end, or continuously with --follow.\n\n" +
			"--from and --until take start (or earliest), end (or latest), an offset, a time ago (10m, 1d),\n" +
			"today, yesterday, a date (2026-12-26) or a time (2026-12-26T15:04:05Z, or @MILLISECONDS). Without\n" +
			"a zone, a time is local. --from -N is N offsets before the end of each partition. A group that\n" +
			"has committed offsets begins there. --from group:NAME begins at the offsets of that group without\n" +
			"joining it, which for a share group is its oldest unfinished record.\n\n" +
			"--format knows\n" + formatFields + ".",
		Example: "  gregor consume orders\n" +
			"  gregor consume orders --last 10 --follow --format '%T %k %v\\n'\n" +
			"  gregor consume orders --partition 0,2 --from 2026-12-26 --until 1h\n" +
			"  gregor consume orders --decode --filter 'value.total > 100'\n" +
			"  gregor consume orders --proto order.proto --message Order\n" +
			"  gregor consume orders --group billing -n 5 -X enable.auto.commit=false\n" +
			"  gregor consume jobs --share --group workers --follow",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.takeProperties(cmd); err != nil {
				return err
			}

			c.names = args
			flags.decode = flags.decode || c.URL != ""
			if err := c.configure(cmd, flags, time.Now()); err != nil {
				return command.Usage(err)
			}
			if err := flags.proto.load(&c.RegistryConnection, c.printer); err != nil {
				return err
			}
			if err := c.takeAutoCommit(); err != nil {
				return err
			}
			c.isolationGiven = cmd.Flags().Changed("committed")
			return c.run(cmd.Context(), flags.decode)
		},
	})
	flags.add(cmd)
	flags.proto.add(cmd)
	f := cmd.Flags()
	f.StringVarP(&flags.from, "from", "o", "start", "where to begin")
	f.Bool("from-beginning", false, "the same as --from start, which is the default")
	f.StringVar(&flags.until, "until", "end", "where to stop; the record at that offset or time is not printed")
	f.IntVar(&c.last, "last", 0, "print only the newest N records of each topic, the oldest of them first")
	f.Int32SliceVarP(&c.partitions, "partition", "p", nil, "partitions to read, with commas between; by default, all partitions")
	f.StringVarP(&c.group, "group", "g", "", "consumer group to read as, and to commit for unless -X enable.auto.commit=false is given")
	f.BoolVar(&c.share, "share", false, "the group is a share group: take records as from a queue, and accept those that are printed")
	f.IntVarP(&c.limit, "number", "n", 0, "stop after so many records; 0 for no limit")
	f.BoolVarP(&c.follow, "follow", "f", false, "wait for new records at the end")
	f.BoolVar(&c.committed, "committed", false, "leave out the records of aborted transactions, and those from the oldest open transaction on (read_committed)")
	f.BoolVar(&c.scan, "scan", false, "read all records for --key, even if the topic has an index")
	c.AddClusterRegistryFlag(cmd, "--decode")
	_ = cmd.RegisterFlagCompletionFunc("group", c.CompleteGroups)
	command.CompleteFlag(cmd, "from", command.PositionWords...)
	command.CompleteFlag(cmd, "until", command.PositionWords...)
	return cmd
}

// takeProperties turns the properties of -X that decide which records are read into their flags.
func (c *consumer) takeProperties(cmd *cobra.Command) error {
	if err := c.PropertyAsFlag(cmd, "group.id", "group", nil); err != nil {
		return err
	}
	if err := c.PropertyAsFlag(cmd, "auto.offset.reset", "from", nil); err != nil {
		return err
	}
	return c.PropertyAsFlag(cmd, "isolation.level", "committed", map[string]string{"read_committed": "true", "read_uncommitted": "false"})
}

// configure checks the whole command line, before anything connects.
func (c *consumer) configure(cmd *cobra.Command, flags consumeFlags, now time.Time) (err error) {
	err = command.CheckExclusions(cmd, [][]string{
		{"jsonl", "json", "format"}, {"from-beginning", "from"}, {"until", "follow"},
		{"group", "partition", "last", "until"},
		{"share", "key", "filter"}, // A record that is not printed would be taken from the queue all the same.
	})
	if err != nil {
		return err
	}
	if err := command.CheckNotEmpty(cmd, "key", "filter", "registry", "key-format", "value-format"); err != nil {
		return err
	}
	if err := flags.proto.check(cmd); err != nil {
		return err
	}
	switch {
	case c.share && c.group == "":
		return errors.New("--share needs the name of the share group: --group")
	case c.share && c.committed:
		return errors.New("--committed does not apply to a share group: its setting share.isolation.level decides")
	case c.last < 1 && cmd.Flags().Changed("last"):
		return errors.New("--last must be 1 or more")
	case slices.ContainsFunc(c.partitions, func(p int32) bool { return p < 0 }):
		return errors.New("--partition must not be negative")
	case slices.ContainsFunc(c.names, func(name string) bool { return strings.Contains(name, "%") }):
		return errors.New("the name of a topic cannot contain %. The flag for a format is -F; -f is --follow")
	}
	if err := c.parseRange(&flags, now); err != nil {
		return err
	}
	c.printer, err = flags.newPrinter(&c.Connection)
	return err
}

// parseRange also sets the period of the flags.
func (c *consumer) parseRange(flags *consumeFlags, now time.Time) error {
	from, err := c.parseFrom(flags.from, now)
	if err != nil {
		return err
	}
	until, err := command.ParsePosition("--until", flags.until, now, c.committed)
	if err != nil {
		return err
	}
	if until.IsNotAfter(from) {
		return fmt.Errorf("--until %s is not after --from %s; the range ends before --until", flags.until, flags.from)
	}
	uncommitted, err := command.ParsePosition("--until", flags.until, now, false)
	if err != nil {
		return err
	}
	c.uncommittedEnd = uncommitted.Start
	c.start, c.end = from.Start, until.Start
	c.startMayBeTime = from.MayBeTime
	offset, isOffset := from.AsOffset()
	since, isTime := from.AsTime()
	if before, endsAtTime := until.AsTime(); endsAtTime {
		c.end, c.uncommittedEnd = client.AtEnd(c.committed), client.AtEnd(false)
		flags.period = &recordtext.Period{Since: math.MinInt64, Until: before.UnixMilli()}
		if isTime {
			flags.period.Since = since.UnixMilli()
		}
	}
	c.fromEnd = !isOffset && !isTime && from.Offset != client.AtStart().Offset
	if isOffset && c.group == "" {
		c.missing = &missingOffset{offset: offset, out: c.Env.Err, settled: map[client.TopicPartition]bool{}}
	}
	return nil
}

func (c *consumer) parseFrom(text string, now time.Time) (position.Position, error) {
	if group, isGroup := strings.CutPrefix(text, groupPosition); isGroup && group != "" {
		if c.group != "" {
			return position.Position{}, errors.New("--from group:NAME cannot be used with --group; gregor group seek copies offsets")
		}
		c.fromGroup, text = group, "start" // That applies to the partitions in which the group has no offset.
	}
	if n, err := strconv.ParseInt(text, 10, 63); err == nil && n < 0 {
		return position.BeforeEnd(-n, c.committed), nil
	}
	return command.ParsePosition("--from", text, now, c.committed)
}
