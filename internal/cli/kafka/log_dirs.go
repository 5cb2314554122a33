// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/javahash"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

func runLogDirs(ctx context.Context, e *Env, args []string) error {
	o := java.NewOptions("Shows what brokers keep in their log directories, and how large it is.")
	server := o.Text("bootstrap-server", "The server(s) to use for bootstrapping", "REQUIRED: host:port of a broker, or several with commas between.")
	config := o.Text("command-config", "Admin client property file", "File of client properties.")
	describe := o.Flag("describe", "REQUIRED: show the directories.")
	topics := o.Text("topic-list", "Topic list", "Only these topics, with commas between.").Default("")
	brokers := o.Text("broker-list", "Broker list", "Only these brokers, with commas between.").Default("")
	if err := o.StartTersely(e.Out, args, server, describe); err != nil {
		return err
	}

	conf, err := loadProperties(config.Value())
	if err != nil {
		return err
	}
	conf["bootstrap.servers"] = server.Value()
	if conf["client.id"] == "" {
		conf["client.id"] = "log-dirs-tool"
	}
	adm, cl, err := connectWith(e, conf)
	if err != nil {
		return err
	}
	defer cl.Close()

	meta, err := adm.BrokerMetadata(ctx)
	if err != nil {
		return java.Failf("%s", client.RequestError(err, "listNodes"))
	}
	ids, err := selectBrokers(brokers.Value(), meta.Brokers.NodeIDs())
	if err != nil {
		return err
	}

	wanted := strings.FieldsFunc(topics.Value(), func(r rune) bool { return r == ',' })
	e.println("Querying brokers for log directories information")
	list := []java.Object{}
	for _, id := range ids {
		dirs, err := describeLogDirs(ctx, cl.Broker(int(id)), wanted)
		if err != nil {
			return err
		}
		list = append(list, java.Object{{"broker", id}, {"logDirs", dirs}})
	}

	e.printf("Received log directory information from brokers %s\n", java.CommaList(ids))
	line, err := java.JSON(java.Object{{"brokers", list}, {"version", 1}})
	if err != nil {
		return err
	}
	e.println(string(line))
	return nil
}

// selectBrokers returns the brokers of --broker-list, or all if it names none.
func selectBrokers(list string, all []int32) ([]int32, error) {
	var ask, gone []int32
	for _, w := range strings.Split(list, ",") {
		if w == "" {
			continue
		}
		id, err := strconv.ParseInt(w, 10, 32)
		if err != nil {
			return nil, java.Failf("For input string: %q", w)
		}
		if slices.Contains(all, int32(id)) {
			ask = append(ask, int32(id))
		} else {
			gone = append(gone, int32(id))
		}
	}
	if len(gone) > 0 {
		return nil, java.Failf("ERROR: The given brokers do not exist from --broker-list: %s. Current existent brokers: %s", java.CommaList(java.IDSet(gone)), java.CommaList(java.IDSet(all)))
	}
	if len(ask) == 0 {
		ask = all
	}
	return java.IDSet(ask), nil
}

// describeLogDirs returns a broker's directories with the partitions of the wanted topics, or of all.
func describeLogDirs(ctx context.Context, broker *kgo.Broker, wanted []string) ([]java.Object, error) {
	raw, err := broker.RetriableRequest(ctx, kmsg.NewPtrDescribeLogDirsRequest())
	if err != nil {
		return nil, java.Failf("%s", client.RequestError(err, "describeLogDirs"))
	}
	resp := raw.(*kmsg.DescribeLogDirsResponse)
	if err := client.CodeError(resp.ErrorCode, nil); err != nil {
		return nil, java.Failf("%s", java.ExceptionText(err))
	}
	dirs := []java.Object{}
	for _, d := range javahash.Order(resp.Dirs, 16, func(d kmsg.DescribeLogDirsResponseDir) int32 { return javahash.String(d.Dir) }) {
		var bad any
		if err := kerr.ErrorForCode(d.ErrorCode); err != nil {
			bad, _, _ = strings.Cut(java.ExceptionText(err), ":")
		}
		dirs = append(dirs, java.Object{{"partitions", logDirPartitions(d, wanted)}, {"error", bad}, {"logDir", d.Dir}})
	}
	return dirs, nil
}

func logDirPartitions(d kmsg.DescribeLogDirsResponseDir, wanted []string) []java.Object {
	type replica struct {
		tp client.TopicPartition
		kmsg.DescribeLogDirsResponseDirTopicPartition
	}
	var replicas []replica
	for _, rt := range d.Topics {
		if len(wanted) > 0 && !slices.Contains(wanted, rt.Topic) {
			continue
		}
		for _, p := range rt.Partitions {
			replicas = append(replicas, replica{client.TopicPartition{Topic: rt.Topic, Partition: p.Partition}, p})
		}
	}
	list := []java.Object{}
	for _, r := range javahash.Order(replicas, 16, func(r replica) int32 { return java.PartitionHash(r.tp.Topic, r.tp.Partition) }) {
		list = append(list, java.Object{
			{"partition", r.tp.String()}, {"size", r.Size}, {"offsetLag", r.OffsetLag}, {"isFuture", r.IsFuture},
		})
	}
	return list
}
