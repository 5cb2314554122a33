// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/access/setup"
	"gregor/internal/broker/node/handover"
	"gregor/internal/broker/node/join"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/broker/storage"
	"gregor/internal/cli/command"
	"gregor/internal/cli/container"
	"gregor/internal/config"
)

// handoverCommand has the flags of all commands of gregor handover. It asks and prints as gregor takeover does.
type handoverCommand struct {
	takeoverCommand
	target  handover.Node
	release string
	copies  bool
}

// Handover returns `gregor handover`.
func Handover(e *command.Env) *cobra.Command {
	h := &handoverCommand{takeoverCommand: takeoverCommand{env: e}}
	c := command.Parent("handover", "turn a stopped cluster into one of Apache Kafka, with all its data")
	shared := c.PersistentFlags()
	shared.StringVarP(&h.node.file, "config", "c", "", "Gregor's server.properties; in the image, the default is the container's settings")
	shared.StringArrayVarP(&h.node.overrides, "override", "o", nil, "name=value, as for gregor server; may be repeated")
	shared.StringVar(&h.node.dataDir, "data-dir", "", "the node's only directory, as for gregor server")
	shared.IntVar(&h.node.port, "port", 9092, "port of the listener for clients, as for gregor server")

	check := &cobra.Command{
		Use: "check [PLAN]", Short: "dry run: list what a handover would refuse or drop, also while Gregor runs", Args: cobra.MaximumNArgs(1),
		Long:    "Read this node's settings, logs and metadata, and write nothing. Run it on each node, with the settings of gregor server.",
		Example: "  gregor handover check --config server.properties",
		RunE:    h.onNode(h.checkNode),
	}
	plan := &cobra.Command{
		Use: "plan PLAN", Short: "write the metadata of a stopped cluster to a file", Args: cobra.ExactArgs(1),
		Long:    "Stop all nodes cleanly, and run this on the controller that stopped last. The file holds secrets.",
		Example: "  gregor handover plan --config server.properties cluster.plan",
		RunE:    h.onNode(h.plan),
	}
	write := &cobra.Command{
		Use: "write [PLAN]", Short: "make Kafka's directories and server.properties on a stopped node", Args: cobra.MaximumNArgs(1),
		Long: "Run it on every node with the same plan, as the user who owns Gregor's files. A single node needs no plan.\n" +
			"Gregor's files do not change, and the command can be repeated until Kafka has started.",
		Example: "  gregor handover write --config server.properties cluster.plan",
		RunE:    h.onNode(h.write),
	}
	for _, checking := range []*cobra.Command{check, plan, write} {
		h.addConfirmations(checking)
	}
	write.Flags().BoolVar(&h.copies, "copy", false, "copy the closed segments instead of making hard links")

	c.AddCommand(check, plan, write)
	c.AddCommand(h.deletingCommands()...)
	return c
}

func (h *handoverCommand) addConfirmations(c *cobra.Command) {
	flags, confirmed := c.Flags(), &h.target.Confirmed
	flags.StringVar(&h.release, "kafka", handover.KafkaRelease, "the release of Kafka; no other one is supported")
	flags.IntVar(&h.target.ControllerPort, "controller-port", 9093, "first port to try if the controllers have no listener of their own")
	flags.StringSliceVar(&confirmed.PlainTopics, "plain-topic", nil, "topic that may lose the rules that only Gregor enforces; may be repeated")
	flags.StringArrayVar(&confirmed.PlainGroups, "plain-group", nil, "share group that may lose its delays and its order; may be repeated")
	flags.StringSliceVar(&confirmed.RestartedTopics, "producers-restarted", nil, "restored or mirrored topic whose producers were restarted since; may be repeated")
	flags.StringSliceVar(&confirmed.DroppedSettings, "drop-setting", nil, "setting of the brokers that Kafka may do without; may be repeated")
}

func (h *handoverCommand) deletingCommands() []*cobra.Command {
	finish := &cobra.Command{
		Use: "finish", Short: "delete Gregor's files once Kafka has run", Args: cobra.NoArgs,
		Long:    "Free the disk space that Gregor's files hold. Kafka may be running. Run the command on each node, with Gregor's settings.",
		Example: "  gregor handover finish --config server.properties",
		RunE:    h.onNode(h.free),
	}
	undo := &cobra.Command{
		Use: "undo", Short: "discard Kafka's directories, with all that Kafka has written", Args: cobra.NoArgs,
		Long: "Let Gregor start with what it had before the handover. The command first lists what that discards. Stop Kafka on all\n" +
			"nodes, and run it on each of them. A cluster of several nodes needs --none-finished. A takeover keeps Kafka's writes.",
		Example: "  gregor handover undo --config server.properties",
		RunE:    h.onNode(h.discard),
	}
	undo.Flags().BoolVar(&h.noneFinished, "none-finished", false, "state that every node of the cluster can go back")

	both := []*cobra.Command{finish, undo}
	for _, c := range both {
		c.Flags().BoolVarP(&h.yes, "yes", "y", false, "do not ask")
		c.Flags().BoolVar(&h.dryRun, "dry-run", false, "only list what would be deleted")
	}
	return both
}

func (h *handoverCommand) onNode(run func(args []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) (err error) {
		if h.release != handover.KafkaRelease {
			return command.Usagef("--kafka must be %s; for another release, use MirrorMaker (docs/guide/mirrormaker.md)", handover.KafkaRelease)
		}
		if h.target.Settings, err = h.loadSettings(c); err != nil {
			return err
		}
		h.target.FS, h.target.Now = vfs.OS(), time.Now()
		h.target.NewID = join.NewID

		if err := run(args); !errors.Is(err, errDryRun) {
			return err
		}
		fmt.Fprintln(h.env.Out, "This was a dry run, so nothing was changed.")
		return nil
	}
}

// loadSettings finds the settings of a file, of gregor server --secure, or of the image.
func (h *handoverCommand) loadSettings(c *cobra.Command) (*config.Settings, error) {
	if err := h.node.applyLocation(c, os.Environ()); err != nil {
		return nil, err
	}
	o := config.Options{File: h.node.file, Environ: os.Environ(), Overrides: h.node.overrides}
	if o.File != "" {
		return config.Load(o)
	}

	switch secured, err := setup.Find(setup.Options{Environ: o.Environ, Overrides: o.Overrides}); {
	case err != nil:
		return nil, err
	case secured != nil:
		o.File, o.Overrides = secured.File, slices.Concat(secured.Overrides, o.Overrides)
	case !isMissing(container.StartScript):
		if err := imageDirs().addSettings(&o); err != nil {
			return nil, err
		}
	}
	return config.Load(o)
}

func (h *handoverCommand) printReport(r handover.Report) {
	if r.Cluster == "" {
		return
	}
	fmt.Fprintf(h.env.Out, "Cluster %s, node %d of %v\n", command.EscapeControls(r.Cluster), h.target.Settings.Broker().NodeID, r.Nodes)
	h.printList("Ends with Gregor:", []string{
		"the schema registry, Connect, the gateway and the console; their topics stay",
		"backups, delegation tokens, Prometheus metrics, custom rules in Go, and the renewal of certificates",
		"the flush to disk before an acknowledgement, and the repair of damaged records",
	})
	h.printList("Changed or dropped:", r.Notes)
	h.printList("Refused:", r.Refusals)
}

func (h *handoverCommand) checkNode(args []string) error {
	plan, err := readPlan(args)
	if err != nil {
		return err
	}
	r, err := h.target.Check(plan)
	h.printReport(r)
	switch {
	case err != nil:
	case r.IsRunning:
		fmt.Fprintln(h.env.Out, "Nothing on this node prevents a handover. Its files are checked again once it has stopped cleanly.")
	default:
		fmt.Fprintf(h.env.Out, "This node can be handed over to Kafka %s.\n", handover.KafkaRelease)
	}
	return err
}

func (h *handoverCommand) plan(args []string) error {
	old, err := readPlanFile(args[0])
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(old) > 0 && !handover.IsPlan(old) {
		return fmt.Errorf("%s exists and is not a plan: choose another name", args[0])
	}

	plan, r, err := h.target.MakePlan()
	h.printReport(r)
	if err != nil {
		return err
	}
	if err := writePlan(args[0], plan); err != nil {
		return err
	}
	fmt.Fprintf(h.env.Out, "The plan is in %s, and holds secrets. Run gregor handover write with it on each of the nodes %v.\n", args[0], r.Nodes)
	return nil
}

// writePlan replaces the file, because an existing one may be readable for others.
func writePlan(path string, plan *handover.Plan) error {
	content, err := plan.Encode()
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".plan") // Only the owner can read it.
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }()

	_, err = f.Write(content)
	if err := cmp.Or(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

func readPlanFile(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && (!info.Mode().IsRegular() || info.Size() > handover.MaxPlanBytes) {
		return nil, fmt.Errorf("%s cannot be a plan, which is a regular file of at most %s", path, bytesize.Text(handover.MaxPlanBytes))
	}
	return os.ReadFile(path)
}

// readPlan returns nil if the arguments name no plan.
func readPlan(args []string) (*handover.Plan, error) {
	if len(args) == 0 {
		return nil, nil
	}
	content, err := readPlanFile(args[0])
	if err != nil {
		return nil, err
	}
	return handover.ParsePlan(content)
}

func (h *handoverCommand) write(args []string) error {
	plan, err := readPlan(args)
	if err != nil {
		return err
	}
	r, err := h.target.Write(plan, storage.Sharing(h.copies))
	h.printReport(r)
	if err != nil {
		return err
	}

	if len(r.Nodes) > 1 {
		fmt.Fprintf(h.env.Out, "Wait until this command has succeeded with the same plan on each of the nodes %v.\n", r.Nodes)
	}
	fmt.Fprintf(h.env.Out, "Start Kafka %s as the present user, and do not format its directories:\n  kafka-server-start.sh %s\n"+
		"Later, free Gregor's files with gregor handover finish. Never delete them by hand, because Kafka's data lies among them.\n",
		handover.KafkaRelease, shellWord(h.target.PropertiesFile()))
	return nil
}

func (h *handoverCommand) free([]string) error {
	err := h.target.Finish(func(all []takeover.Held) error {
		fmt.Fprintln(h.env.Out, "Finishing deletes Gregor's files. Kafka's directories, logs that were set aside, certificates and stores stay.")
		for _, held := range all {
			size, freed := bytesize.Text(held.Bytes), bytesize.Text(held.Unshared)
			fmt.Fprintf(h.env.Out, "  %s: %s, which frees %s now\n", held.Dir, size, freed)
		}
		return h.confirm("Delete Gregor's files?")
	})
	if err == nil {
		fmt.Fprintln(h.env.Out, "The handover of this node is finished.")
	}
	return err
}

func (h *handoverCommand) discard([]string) error {
	err := h.target.Undo(func(u takeover.Undoing) error {
		if len(u.Discarded) == 0 {
			fmt.Fprintln(h.env.Out, "Kafka has written no records on this node, which knows of no changes since the handover.")
		}
		h.printList("Going back discards what Kafka has written. A takeover would keep it ("+takeover.Guide+").", u.Discarded)
		if len(u.Others) > 0 && !h.noneFinished && !h.dryRun {
			return fmt.Errorf("nothing was changed. This node can go back, and Gregor also needs the nodes %v.\n"+
				"  Run this command on each of them. If all can go back, repeat it everywhere with --none-finished", u.Others)
		}
		return h.confirm("Discard Kafka's directories?")
	})
	if err == nil {
		fmt.Fprintln(h.env.Out, "The directories are Gregor's again. Do this on every node, and start Gregor. If clients have used Kafka,\n"+
			"restart them, and delete the local state of Streams applications first.")
	}
	return err
}
