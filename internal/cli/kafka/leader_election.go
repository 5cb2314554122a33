// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/reassign"
	"gregor/internal/protocol/extension"
)

// electionTool is kafka-leader-election.
type electionTool struct {
	o   *java.Options
	env *Env

	server, oldConfig, config, file, topic, index *java.Option
	all, kind, replica                            *java.Option
}

func newElectionTool(e *Env) *electionTool {
	o := java.NewOptions("This tool attempts to elect a new leader for a set of topic partitions. The type of elections supported are preferred replicas and unclean replicas.")
	t := &electionTool{o: o, env: e}
	t.server = o.Text("bootstrap-server", "host:port", "REQUIRED: host:port of a broker, or several with commas between.")
	t.oldConfig = o.Text("admin.config", "config file", "(Deprecated) old name of --command-config.")
	t.config = o.Text("command-config", "Config file", "File of client properties.")
	t.file = o.Text("path-to-json-file", "Path to JSON file", "File that names partitions, as\n{\"partitions\":\n  [{\"topic\": \"foo\", \"partition\": 1},\n   {\"topic\": \"foobar\", \"partition\": 2}]}\nNot with --all-topic-partitions or --topic.")
	t.topic = o.Text("topic", "topic name", "The topic. Not with --path-to-json-file or --all-topic-partitions.")
	t.index = o.Integer("partition", "partition id", "The partition. REQUIRED with --topic.")
	t.all = o.Flag("all-topic-partitions", "Every partition that needs it. Not with --topic or --path-to-json-file.")
	t.kind = o.Text("election-type", "election type", "REQUIRED: preferred (where the leader is not the first replica) or unclean (where there is no leader: the running replica with the most recent log takes over, although it may lack records).")
	// Differs from Kafka, whose tool cannot name a replica.
	t.replica = o.Integer("replica", "broker id", "The broker that an unclean election must choose, even if another one has more records. Only with --topic.")
	return t
}

func runLeaderElection(ctx context.Context, e *Env, args []string) error {
	t := newElectionTool(e)
	if err := t.parse(args); err != nil {
		return err
	}
	list, err := t.partitions()
	if err != nil {
		return err
	}
	conf, err := t.properties()
	if err != nil {
		return err
	}
	timeout, err := conf.Millis("default.api.timeout.ms", 0)
	if err != nil {
		return err
	}
	_, cl, err := connectWith(e, conf)
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req := t.request(list, timeout)
	if t.replica.Given {
		choice := extension.ReplicaChoice{Topic: list[0].Topic, Partition: list[0].Partition, Replica: int32(t.replica.Int())}
		if err := choice.SetIn(req); err != nil {
			return err
		}
	}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return t.failed(err)
	}
	if err := client.CodeError(resp.ErrorCode, nil); err != nil {
		return t.failed(err)
	}
	if t.replica.Given && len(resp.Topics) == 0 {
		return java.Failf("No leader was elected: --replica needs an active controller that runs Gregor")
	}
	return printElections(e, strings.ToUpper(t.kind.Value()), resp)
}

func (t *electionTool) parse(args []string) error {
	if err := t.o.Parse(args); err != nil {
		return java.Failf("%s", err)
	}
	if t.kind.Given && kindOfElection(t.kind.Value()) < 0 {
		return java.Failf("Cannot parse argument '%s' of option election-type", t.kind.Value())
	}
	if err := t.o.MaybeHelp(t.env.Out); err != nil {
		return err
	}
	if err := t.o.CheckRepeats(); err != nil {
		return java.Failf("%s", err)
	}
	var missing []string
	for _, s := range []*java.Option{t.server, t.kind} {
		if !s.Given {
			missing = append(missing, s.Names[0])
		}
	}
	if len(missing) > 0 {
		return java.Failf("Missing required option(s): %s", strings.Join(missing, ", "))
	}
	if err := t.o.Exclude(t.oldConfig, t.config); err != nil {
		return err
	}
	switch {
	case java.CountGiven(t.topic, t.all, t.file) != 1:
		return java.Failf("One and only one of the following options is required: topic, all-topic-partitions, path-to-json-file")
	case t.topic.Given && !t.index.Given:
		return java.Failf("Missing required option(s): partition")
	case t.index.Given && !t.topic.Given:
		return java.Failf("Option partition is only allowed if topic is used")
	case t.replica.Given && (!t.topic.Given || !strings.EqualFold(t.kind.Value(), "unclean")):
		return java.Failf("Option replica is only allowed with topic and --election-type unclean")
	}
	return nil
}

// partitions returns those that the command line names; none with --all-topic-partitions.
func (t *electionTool) partitions() ([]client.TopicPartition, error) {
	if t.topic.Given {
		return []client.TopicPartition{{Topic: t.topic.Value(), Partition: int32(t.index.Int())}}, nil
	}
	if !t.file.Given {
		return nil, nil
	}
	raw, err := readInput(t.file.Value())
	if err != nil {
		return nil, err
	}
	return parseElections(raw)
}

func (t *electionTool) properties() (client.Properties, error) {
	path := t.config.Value()
	if t.oldConfig.Given {
		t.env.println("Option --admin.config has been deprecated and will be removed in a future version. Use --command-config instead.")
		path = t.oldConfig.Value()
	}
	conf, err := loadProperties(path)
	if err != nil {
		return nil, err
	}
	conf["bootstrap.servers"] = t.server.Value()
	if conf["default.api.timeout.ms"] == "" {
		conf["default.api.timeout.ms"] = "30000"
	}
	if conf["request.timeout.ms"] == "" {
		conf["request.timeout.ms"] = "15000"
	}
	return conf, nil
}

func (t *electionTool) request(list []client.TopicPartition, timeout time.Duration) *kmsg.ElectLeadersRequest {
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = kindOfElection(t.kind.Value())
	req.TimeoutMillis = int32(min(timeout/2, time.Minute) / time.Millisecond)
	if !t.all.Given {
		req.Topics = []kmsg.ElectLeadersRequestTopic{} // nil would stand for all.
	}
	for _, tp := range list {
		i := slices.IndexFunc(req.Topics, func(rt kmsg.ElectLeadersRequestTopic) bool { return rt.Topic == tp.Topic })
		if i < 0 {
			i = len(req.Topics)
			req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: tp.Topic})
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, tp.Partition)
	}
	return req
}

// failed reports the failure of the whole request.
func (t *electionTool) failed(err error) error {
	_, unreachable := errors.AsType[net.Error](err)
	var text string
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		text = "Not authorized to perform leader election"
	case unreachable, errors.Is(err, context.DeadlineExceeded), errors.Is(err, kerr.RequestTimedOut):
		text = "Timeout waiting for election results"
	default:
		return java.Failf("java.util.concurrent.ExecutionException: %s", java.ExceptionText(client.RequestError(err, "electLeaders")))
	}
	t.env.println(text)
	return java.Failf("%s", text)
}

// kindOfElection is Kafka's number for a kind, -1 when it is none.
func kindOfElection(s string) int8 {
	switch strings.ToLower(s) {
	case "preferred":
		return 0
	case "unclean":
		return 1
	}
	return -1
}

func printElections(e *Env, kind string, resp *kmsg.ElectLeadersResponse) error {
	var done, noNeed, failed []client.TopicPartition
	why := map[client.TopicPartition]error{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			tp := client.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			switch err := client.CodeError(p.ErrorCode, p.ErrorMessage); {
			case err == nil:
				done = append(done, tp)
			case errors.Is(err, kerr.ElectionNotNeeded):
				noNeed = append(noNeed, tp)
			default:
				failed = append(failed, tp)
				why[tp] = err
			}
		}
	}
	if len(done) > 0 {
		e.printf("Successfully completed leader election (%s) for partitions %s\n", kind, java.Join(java.PartitionOrder(done), ", "))
	}
	if len(noNeed) > 0 {
		e.printf("Valid replica already elected for partitions %s\n", java.Join(java.PartitionOrder(noNeed), ", "))
	}
	if len(failed) == 0 {
		return nil
	}
	for _, tp := range java.PartitionOrder(failed) {
		e.printf("Error completing leader election (%s) for partition: %s: %s\n", kind, tp, java.ExceptionText(why[tp]))
	}
	return java.Failf("%d replica(s) could not be elected", len(failed))
}

// parseElections reads --path-to-json-file.
func parseElections(raw []byte) ([]client.TopicPartition, error) {
	var doc struct {
		Partitions *[]struct {
			Topic     *string
			Partition *int32
		}
	}
	if err := json.Unmarshal(raw, &doc); err != nil {
		return nil, errors.New("Replica election data is empty")
	}
	if doc.Partitions == nil {
		return nil, errors.New("Replica election data is missing \"partitions\" field")
	}
	var out []client.TopicPartition
	for _, p := range *doc.Partitions {
		switch {
		case p.Topic == nil:
			return nil, errors.New("No such field exists: `topic`")
		case p.Partition == nil:
			return nil, errors.New("No such field exists: `partition`")
		}
		out = append(out, client.TopicPartition{Topic: *p.Topic, Partition: *p.Partition})
	}
	if twice := reassign.Duplicates(out); len(twice) > 0 {
		return nil, fmt.Errorf("Replica election data contains duplicate partitions: %s", java.List(twice))
	}
	return out, nil
}
