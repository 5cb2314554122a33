// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/reassign"
)

// reassignTool is kafka-reassign-partitions.
type reassignTool struct {
	o   *java.Options
	env *Env
	adm *kadm.Client
	cl  *kgo.Client
	// direct is the controller to ask by --bootstrap-controller, else nil.
	direct *kgo.Broker

	verify, generate, execute, cancel, list             *java.Option
	server, controller, config, file, topicsFile, nodes *java.Option
	noRacks, throttle, dirThrottle, timeout, additional *java.Option
	keepThrottles, sameFactor                           *java.Option
}

func newReassignTool(e *Env) *reassignTool {
	o := java.NewOptions("This tool helps to move topic partitions between replicas.")
	t := &reassignTool{o: o, env: e}
	t.verify = o.Flag("verify", "Say how far a reassignment is; when all are done, take the throttles away.")
	t.generate = o.Flag("generate", "Propose a reassignment. Nothing is carried out.")
	t.execute = o.Flag("execute", "Begin the reassignment that --reassignment-json-file describes.")
	t.cancel = o.Flag("cancel", "Undo a reassignment that is under way.")
	t.list = o.Flag("list", "List the reassignments under way.")
	t.server = o.Text("bootstrap-server", "Server(s) to use for bootstrapping", "host:port of a broker, or several with commas between.").OptionalValue()
	t.config = o.Text("command-config", "Admin client property file", "File of client properties.")
	t.file = o.Text("reassignment-json-file", "manual assignment json file path", "File that says what goes where, as\n{\"partitions\":\n  [{\"topic\": \"foo\", \"partition\": 1,\n    \"replicas\": [1,2,3],\n    \"log_dirs\": [\"dir1\",\"dir2\",\"dir3\"]}],\n \"version\":1}\nlog_dirs may be left out; each is an absolute path or \"any\".")
	t.topicsFile = o.Text("topics-to-move-json-file", "topics to reassign json file path", "File that names topics for --generate, as\n{\"topics\":\n  [{\"topic\": \"foo\"},{\"topic\": \"foo1\"}],\n \"version\":1}")
	t.nodes = o.Text("broker-list", "brokerlist", "Brokers for --generate, as 0,1,2.")
	t.controller = o.Text("bootstrap-controller", "bootstrap controller to connect to", "host:port of a controller, for --cancel and --list.").OptionalValue()
	t.noRacks = o.Flag("disable-rack-aware", "Propose without regard to racks.")
	t.throttle = o.Long("throttle", "throttle", "Bytes per second between brokers; at least 1 KB/s. Given again with --additional it changes the rate of what is under way.").Default("-1")
	t.dirThrottle = o.Long("replica-alter-log-dirs-throttle", "replicaAlterLogDirsThrottle", "Bytes per second between directories of one broker; at least 1 KB/s.").Default("-1")
	t.timeout = o.Long("timeout", "timeout", "How many ms to wait for moves between directories to begin.").Default("10000")
	t.additional = o.Flag("additional", "Also while others are under way.")
	t.keepThrottles = o.Flag("preserve-throttles", "Leave throttles as they are.")
	t.sameFactor = o.Flag("disallow-replication-factor-change", "Refuse what would change the number of replicas.")
	return t
}

func runReassign(ctx context.Context, e *Env, args []string) error {
	t := newReassignTool(e)
	if err := t.o.Start(e.Out, args); err != nil {
		return err
	}
	if err := t.check(); err != nil {
		return err
	}
	err := t.o.CheckRepeats()
	if err == nil {
		err = t.run(ctx)
	}
	if err == nil || java.IsExit(err) {
		return err
	}
	// As in Kafka: on standard output.
	if terse := (*terseError)(nil); errors.As(err, &terse) {
		e.println(terse.text)
	} else {
		e.println("Error: " + err.Error())
	}
	return &java.Exit{Status: 1}
}

// terseError is an end that Kafka prints without "Error:" in front.
type terseError struct{ text string }

func (t *terseError) Error() string { return t.text }

// check applies Kafka's rules on which options go together.
func (t *reassignTool) check() error {
	o := t.o
	actions := []*java.Option{t.generate, t.execute, t.verify, t.cancel, t.list}
	var action *java.Option
	n := 0
	for _, a := range actions {
		if a.Given {
			action, n = a, n+1
		}
	}
	if n != 1 {
		return o.Usage("Command must include exactly one action: --generate, --execute, --verify, --cancel, --list")
	}

	switch {
	case t.server.Given && t.controller.Given:
		return o.Usage("Please don't specify both --bootstrap-server and --bootstrap-controller")
	case !t.server.Given && !t.controller.Given:
		return o.Usage("Please specify either --bootstrap-server or --bootstrap-controller")
	}
	from := t.server
	if t.controller.Given {
		from = t.controller
	}

	var needs, may []*java.Option
	switch action {
	case t.verify:
		needs = []*java.Option{t.file}
		may = []*java.Option{t.server, t.config, t.keepThrottles}
	case t.generate:
		needs = []*java.Option{t.topicsFile, t.nodes}
		may = []*java.Option{t.server, t.config, t.noRacks}
	case t.execute:
		needs = []*java.Option{t.file}
		may = []*java.Option{t.additional, t.server, t.config, t.throttle, t.dirThrottle, t.timeout, t.sameFactor}
	case t.cancel:
		needs = []*java.Option{t.file}
		may = []*java.Option{from, t.config, t.keepThrottles, t.timeout}
	case t.list:
		may = []*java.Option{from, t.config}
	}

	if err := o.Require(needs...); err != nil {
		return err
	}
	for _, s := range o.All {
		if s.Given && s != action && !slices.Contains(needs, s) && !slices.Contains(may, s) {
			return o.Usage("Option \"%s\" can't be used with action \"%s\"", s, action)
		}
	}
	return nil
}

func (t *reassignTool) run(ctx context.Context) error {
	conf, err := loadProperties(t.config.Value())
	if err != nil {
		return err
	}
	conf["bootstrap.servers"] = t.server.Value()
	if t.controller.Given {
		conf["bootstrap.servers"] = t.controller.Value()
	}
	if conf["client.id"] == "" {
		conf["client.id"] = "reassign-partitions-tool"
	}

	if t.adm, t.cl, err = connectWith(t.env, conf); err != nil {
		return err
	}
	defer t.cl.Close()
	if t.controller.Given {
		t.direct = t.cl.SeedBrokers()[0]
	}

	var raw []byte
	switch {
	case t.generate.Given:
		if raw, err = readInput(t.topicsFile.Value()); err == nil {
			err = t.doGenerate(ctx, raw)
		}
	case t.list.Given:
		err = t.doList(ctx)
	default:
		if raw, err = readInput(t.file.Value()); err != nil {
			break
		}
		switch {
		case t.verify.Given:
			err = t.doVerify(ctx, raw)
		case t.execute.Given:
			err = t.doExecute(ctx, raw)
		default:
			err = t.doCancel(ctx, raw)
		}
	}
	return err
}

// ongoing are the reassignments that the cluster works on; only is nil for
// all of them.
func (t *reassignTool) ongoing(ctx context.Context, only []client.TopicPartition) (map[client.TopicPartition]reassign.Ongoing, error) {
	moves, err := reassign.List(ctx, t.request, only)
	return moves, java.Exception(err)
}

// alter asks for replicas, nil ones to cancel, and returns what was refused.
func (t *reassignTool) alter(ctx context.Context, replicas map[client.TopicPartition][]int32) (map[client.TopicPartition]error, error) {
	refused, err := reassign.Alter(ctx, t.request, replicas, t.sameFactor.Given)
	return refused, java.Exception(err)
}

// dirStates asks brokers where they keep replicas.
func (t *reassignTool) dirStates(ctx context.Context, replicas []reassign.Replica) (map[reassign.Replica]reassign.DirState, error) {
	states, err := reassign.DirStates(ctx, t.cl, replicas)
	return states, java.Exception(err)
}

// request goes to the controller that was named, or wherever it belongs.
func (t *reassignTool) request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if t.direct != nil {
		return t.direct.RetriableRequest(ctx, req)
	}
	return t.cl.Request(ctx, req)
}

func (t *reassignTool) doList(ctx context.Context) error {
	moves, err := t.ongoing(ctx, nil)
	if err != nil {
		return err
	}
	if len(moves) == 0 {
		t.env.println("No partition reassignments found.")
		return nil
	}
	t.env.println("Current partition reassignments:")
	for _, tp := range client.SortedPartitions(moves) {
		m := moves[tp]
		line := tp.String() + ": replicas: " + java.CommaList(m.Replicas) + "."
		if len(m.AddingReplicas) > 0 {
			line += " adding: " + java.CommaList(m.AddingReplicas) + "."
		}
		if len(m.RemovingReplicas) > 0 {
			line += " removing: " + java.CommaList(m.RemovingReplicas) + "."
		}
		t.env.println(line)
	}
	return nil
}

// refusals is one line for each partition that was refused.
func refusals(refused map[client.TopicPartition]error) string {
	var lines []string
	for _, tp := range client.SortedPartitions(refused) {
		lines = append(lines, tp.String()+": "+refused[tp].Error())
	}
	return strings.Join(lines, "\n")
}
