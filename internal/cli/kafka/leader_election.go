// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/reassign"
)

func runLeaderElection(ctx context.Context, e *Env, args []string) error {
	o := java.NewOptions("This tool attempts to elect a new leader for a set of topic partitions. The type of elections supported are preferred replicas and unclean replicas.")
	server := o.Text("bootstrap-server", "host:port", "REQUIRED: host:port of a broker, or several with commas between.")
	oldConfig := o.Text("admin.config", "config file", "(Deprecated) old name of --command-config.")
	config := o.Text("command-config", "Config file", "File of client properties.")
	file := o.Text("path-to-json-file", "Path to JSON file", "File that names partitions, as\n{\"partitions\":\n  [{\"topic\": \"foo\", \"partition\": 1},\n   {\"topic\": \"foobar\", \"partition\": 2}]}\nNot with --all-topic-partitions or --topic.")
	topic := o.Text("topic", "topic name", "The topic. Not with --path-to-json-file or --all-topic-partitions.")
	index := o.Integer("partition", "partition id", "The partition. REQUIRED with --topic.")
	all := o.Flag("all-topic-partitions", "Every partition that needs it. Not with --topic or --path-to-json-file.")
	kind := o.Text("election-type", "election type", "REQUIRED: preferred (where the leader is not the first replica) or unclean (where there is no leader: a replica that may lack records takes over).")
	if err := o.Parse(args); err != nil {
		return java.Failf("%s", err)
	}
	if kind.Given && kindOfElection(kind.Value()) < 0 {
		return java.Failf("Cannot parse argument '%s' of option election-type", kind.Value())
	}
	if err := o.MaybeHelp(e.Out); err != nil {
		return err
	}
	if err := o.CheckRepeats(); err != nil {
		return java.Failf("%s", err)
	}
	var missing []string
	for _, s := range []*java.Option{server, kind} {
		if !s.Given {
			missing = append(missing, s.Names[0])
		}
	}
	if len(missing) > 0 {
		return java.Failf("Missing required option(s): %s", strings.Join(missing, ", "))
	}
	if err := o.Exclude(oldConfig, config); err != nil {
		return err
	}
	n := 0
	for _, s := range []*java.Option{topic, all, file} {
		if s.Given {
			n++
		}
	}
	switch {
	case n != 1:
		return java.Failf("One and only one of the following options is required: topic, all-topic-partitions, path-to-json-file")
	case topic.Given && !index.Given:
		return java.Failf("Missing required option(s): partition")
	case index.Given && !topic.Given:
		return java.Failf("Option partition is only allowed if topic is used")
	}
	var list []client.TopicPartition // none: all
	if file.Given {
		raw, err := readInput(file.Value())
		if err != nil {
			return java.Failf("%s", err)
		}
		if list, err = parseElections(raw); err != nil {
			return java.Failf("%s", err)
		}
	}
	if topic.Given {
		list = []client.TopicPartition{{Topic: topic.Value(), Partition: int32(index.Int())}}
	}
	path := config.Value()
	if oldConfig.Given {
		e.println("Option --admin.config has been deprecated and will be removed in a future version. Use --command-config instead.")
		path = oldConfig.Value()
	}
	conf, err := loadProperties(path)
	if err != nil {
		return err
	}
	conf["bootstrap.servers"] = server.Value()
	if conf["default.api.timeout.ms"] == "" {
		conf["default.api.timeout.ms"] = "30000"
	}
	if conf["request.timeout.ms"] == "" {
		conf["request.timeout.ms"] = "15000"
	}
	patience, err := conf.Millis("default.api.timeout.ms", 0)
	if err != nil {
		return err
	}
	_, cl, err := connectWith(e, conf)
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType, req.TimeoutMillis = kindOfElection(kind.Value()), int32(min(patience/2, time.Minute)/time.Millisecond)
	if !all.Given {
		req.Topics = []kmsg.ElectLeadersRequestTopic{}
	}
	for _, tp := range list {
		i := slices.IndexFunc(req.Topics, func(t kmsg.ElectLeadersRequestTopic) bool { return t.Topic == tp.Topic })
		if i < 0 {
			i, req.Topics = len(req.Topics), append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: tp.Topic})
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, tp.Partition)
	}
	resp, err := req.RequestWith(ctx, cl)
	if err == nil {
		err = client.CodeError(resp.ErrorCode, nil)
	}
	if err != nil {
		err = client.RequestError(err, "electLeaders")
		switch {
		case errors.Is(err, kerr.ClusterAuthorizationFailed):
			err = errors.New("Not authorized to perform leader election")
		case strings.HasPrefix(err.Error(), "Timed out"), errors.Is(err, kerr.RequestTimedOut):
			err = errors.New("Timeout waiting for election results")
		default:
			return java.Failf("java.util.concurrent.ExecutionException: %s", java.ExceptionText(err))
		}
		e.println(err.Error())
		return java.Failf("%s", err)
	}
	return printElections(e, strings.ToUpper(kind.Value()), resp)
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
				failed, why[tp] = append(failed, tp), err
			}
		}
	}
	order := func(list []client.TopicPartition) []client.TopicPartition {
		return java.PartitionOrder(list)
	}
	join := func(list []client.TopicPartition) string {
		words := []string{}
		for _, tp := range order(list) {
			words = append(words, tp.String())
		}
		return strings.Join(words, ", ")
	}
	if len(done) > 0 {
		e.printf("Successfully completed leader election (%s) for partitions %s\n", kind, join(done))
	}
	if len(noNeed) > 0 {
		e.printf("Valid replica already elected for partitions %s\n", join(noNeed))
	}
	if len(failed) == 0 {
		return nil
	}
	for _, tp := range order(failed) {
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
