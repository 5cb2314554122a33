// SPDX-License-Identifier: Apache-2.0

package server

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/plural"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/node"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/cli/command"
	"gregor/internal/cli/container"
	"gregor/internal/config"
)

// takeoverCommand has the flags that all commands of gregor takeover share.
type takeoverCommand struct {
	env         *command.Env
	node        nodeFlags
	yes, dryRun bool
	// noneFinished is the user's word that every node of the cluster can still go back.
	noneFinished bool
}

const keepNewRecords = "To go to Kafka 4.4 with all your data, finish the takeover and use gregor handover instead (docs/guide/handover.md)."

const resetClients = `Before you restart them, reset what they remember of the discarded records, or they will count records twice or skip them:
  Delete the local state (state.dir) of every instance of each Streams application.
  Set offsets that are stored outside Kafka, as in a database or a checkpoint of Flink or Spark, back to before the takeover.
  Restart schema registries and Connect workers too.`

// Takeover returns `gregor takeover`.
func Takeover(e *command.Env) *cobra.Command {
	t := &takeoverCommand{env: e}
	c := command.Parent("takeover", "check, undo or finish a start on Kafka's data directories")
	c.PersistentFlags().StringVarP(&t.node.file, "config", "c", "", "server.properties of the node; in the image, the default is the container's settings")
	c.PersistentFlags().StringArrayVarP(&t.node.overrides, "override", "o", nil, "name=value that wins over file and environment; may be repeated")
	c.PersistentFlags().StringVar(&t.node.dataDir, "data-dir", "", "the node's only directory, in place of log.dirs")

	check := &cobra.Command{
		Use: "check", Short: "dry run: list what a takeover would refuse or ignore, also while Kafka runs", Args: cobra.NoArgs,
		Long: "Read this node's directories and Kafka's metadata as a start with " + config.Takeover + "=true would, and\n" +
			"write nothing. Run it on each node, as the user who will run Gregor.",
		Example: "  gregor takeover check --config /etc/kafka/server.properties",
		RunE:    t.with(t.check),
	}
	undo := &cobra.Command{
		Use: "undo", Short: "give the directories of a stopped node back to Kafka", Args: cobra.NoArgs,
		Long: "Delete Gregor's data, so that Kafka starts with what it had before the takeover. The command first lists\n" +
			"what that discards. Stop all nodes, and run it on each of them. In a cluster of several nodes, it changes nothing\n" +
			"without --none-finished. Add that flag once every node has answered that it can go back.\n\n" + keepNewRecords,
		Example: "  gregor takeover undo --config /etc/kafka/server.properties",
		RunE:    t.with(t.undo),
	}
	finish := &cobra.Command{
		Use: "finish", Short: "delete Kafka's files, after which there is no way back", Args: cobra.NoArgs,
		Long:    "Free the disk space that Kafka's files hold. The node may be running. Run the command on each node.",
		Example: "  gregor takeover finish --config /etc/kafka/server.properties",
		RunE:    t.with(t.finish),
	}
	for _, changing := range []*cobra.Command{undo, finish} {
		changing.Flags().BoolVarP(&t.yes, "yes", "y", false, "do not ask")
		changing.Flags().BoolVar(&t.dryRun, "dry-run", false, "only list what would be deleted")
	}
	undo.Flags().BoolVar(&t.noneFinished, "none-finished", false, "state that no node of the cluster has finished its takeover")

	c.AddCommand(check, undo, finish)
	return c
}

// with loads the node's settings as gregor server does, or in the image as gregor container run does.
func (t *takeoverCommand) with(run func(context.Context, *config.Settings) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, _ []string) error {
		if err := t.node.applyLocation(c, os.Environ()); err != nil {
			return err
		}
		overrides := append(slices.Clone(t.node.overrides), config.Takeover+"=true")
		options := config.Options{File: t.node.file, Environ: os.Environ(), Overrides: overrides}
		if options.File == "" && !isMissing(container.StartScript) {
			if err := imageDirs().addSettings(&options); err != nil {
				return err
			}
		}

		settings, err := config.Load(options)
		if err != nil {
			return err
		}

		err = run(c.Context(), settings)
		if errors.Is(err, errDryRun) {
			fmt.Fprintln(t.env.Out, "This was a dry run, so nothing was changed.")
			return nil
		}
		return err
	}
}

// addSettings adds the settings of the container's broker, and writes no file. A broker that runs in this container has
// left its server.properties, which a start script may have changed.
func (d containerDirs) addSettings(o *config.Options) error {
	if !isMissing(d.finalFile()) {
		o.File = d.finalFile()
		return nil
	}

	s, err := d.read(append(slices.Clone(o.Environ), "GREGOR_KAFKA_TAKEOVER=true"), func(string) bool { return true })
	if err != nil {
		return err
	}
	assignments, err := config.ParseProperties(s.File)
	o.Preset = config.Last(assignments)
	return err
}

func (t *takeoverCommand) check(ctx context.Context, settings *config.Settings) error {
	r, err := node.New(node.Config{Settings: settings}).CheckTakeover(ctx)
	if err != nil {
		return err
	}

	if r.Cluster != "" {
		fmt.Fprintf(t.env.Out, "Kafka with %s, cluster %s, node %d: %s in %s and %s\n", r.Source, command.EscapeControls(r.Cluster),
			settings.Broker().NodeID, bytesize.Text(r.Bytes), plural.Count(r.Logs, "log"),
			plural.Count(r.Segments, "segment"))
	}
	var disks []string
	for _, d := range r.Disks {
		disks = append(disks, fmt.Sprintf("%s: %s of %s free", d.Dir, bytesize.Text(d.Free), bytesize.Text(d.Total)))
	}
	t.printList("Kafka's files keep their space until gregor takeover finish, in spite of retention. All new records must fit beside them:", disks)
	t.printList("Changed or ignored:", slices.Concat(settings.Warnings(), r.Notes))
	t.printList("To be stopped first:", textsOf(r.Running))
	t.printList("Refused:", textsOf(r.Refusals))
	if len(r.Refusals) > 0 {
		return errors.New("a takeover would be refused; see " + takeover.Guide)
	}

	fmt.Fprintf(t.env.Out, "This node can be taken over. Stop all nodes of Kafka, and start Gregor with %s=true.\n", config.Takeover)
	return nil
}

func (t *takeoverCommand) undo(_ context.Context, settings *config.Settings) error {
	b := settings.Broker()
	err := takeover.Undo(vfs.OS(), takeover.Paths(b), b.JournalDir, func(u takeover.Undoing) error {
		if len(u.Discarded) == 0 {
			fmt.Fprintln(t.env.Out, "This node has no new records, and knows of no changes since the takeover.")
		}
		t.printList("Going back discards what has happened since the takeover:", u.Discarded)
		if len(u.Discarded) > 0 {
			fmt.Fprintln(t.env.Out, keepNewRecords)
		}
		if len(u.Others) > 0 && !t.noneFinished && !t.dryRun {
			return fmt.Errorf("nothing was changed. This node can go back, but cannot know whether the nodes %v can.\n"+
				"  If one of them has finished, going back here destroys the only cluster that works.\n"+
				"  Run this command on each of them. If all can go back, repeat it everywhere with --none-finished", u.Others)
		}
		return t.confirm("Go back to Kafka?")
	})
	if err == nil {
		fmt.Fprintln(t.env.Out, "The directories are Kafka's again. Do this on every node, start Kafka, and restart your clients.\n"+resetClients)
	}
	return err
}

func (t *takeoverCommand) finish(_ context.Context, settings *config.Settings) error {
	err := takeover.Finish(vfs.OS(), takeover.Paths(settings.Broker()), func(all []takeover.Held) error {
		var lines []string
		for _, h := range all {
			lines = append(lines, fmt.Sprintf("%s: %s, which frees %s now", h.Dir, bytesize.Text(h.Bytes), bytesize.Text(h.Unshared)))
		}
		t.printList("Finishing deletes Kafka's files. Gregor keeps the segments that it still uses.", lines)
		return t.confirm("Give up the way back to Kafka?")
	})
	if err == nil {
		fmt.Fprintln(t.env.Out, "The takeover of this node is finished.")
	}
	return err
}

func (t *takeoverCommand) printList(heading string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintln(t.env.Out, heading)
	}
	for _, line := range lines {
		fmt.Fprintln(t.env.Out, "  "+command.EscapeControls(line))
	}
}

func textsOf(errs []error) (texts []string) {
	for _, err := range errs {
		texts = append(texts, err.Error())
	}
	return texts
}

// errDryRun ends a command at the point where it would ask for confirmation.
var errDryRun = errors.New("dry run")

func (t *takeoverCommand) confirm(question string) error {
	if t.dryRun {
		return errDryRun
	}
	if t.yes {
		return nil
	}
	if !t.env.Prompt {
		return errors.New("nothing was changed; add --yes to go on")
	}

	fmt.Fprintf(t.env.Err, "%s [y/N] ", question)
	answer, _ := bufio.NewReader(t.env.In).ReadString('\n') // The end of the input means no.
	if !slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer))) {
		return errors.New("nothing was changed")
	}
	return nil
}
