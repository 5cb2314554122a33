// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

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
	intOrder := func(list []int32) []int32 {
		list = slices.Compact(slices.Sorted(slices.Values(list)))
		return java.HashOrder(list, 16, func(v int32) int32 { return v })
	}
	all := intOrder(meta.Brokers.NodeIDs())
	ask, gone := []int32{}, []int32{}
	for _, w := range strings.Split(brokers.Value(), ",") {
		if w == "" {
			continue
		}
		id, err := strconv.ParseInt(w, 10, 32)
		if err != nil {
			return java.Failf("For input string: %q", w)
		}
		if slices.Contains(all, int32(id)) {
			ask = append(ask, int32(id))
		} else {
			gone = append(gone, int32(id))
		}
	}
	if len(gone) > 0 {
		return java.Failf("ERROR: The given brokers do not exist from --broker-list: %s. Current existent brokers: %s", java.CommaList(intOrder(gone)), java.CommaList(all))
	}
	if len(ask) == 0 {
		ask = all
	}
	ask = intOrder(ask)
	wanted := strings.FieldsFunc(topics.Value(), func(r rune) bool { return r == ',' })
	e.println("Querying brokers for log directories information")
	list := []any{}
	for _, id := range ask {
		dirs := []any{}
		raw, err := cl.Broker(int(id)).RetriableRequest(ctx, kmsg.NewPtrDescribeLogDirsRequest())
		if err != nil {
			return java.Failf("%s", client.RequestError(err, "describeLogDirs"))
		}
		resp := raw.(*kmsg.DescribeLogDirsResponse)
		if err := client.CodeError(resp.ErrorCode, nil); err != nil {
			return java.Failf("%s", java.ExceptionText(err))
		}
		for _, d := range java.HashOrder(resp.Dirs, 16, func(d kmsg.DescribeLogDirsResponseDir) int32 { return java.StringHash(d.Dir) }) {
			var bad any
			if err := kerr.ErrorForCode(d.ErrorCode); err != nil {
				bad, _, _ = strings.Cut(java.ExceptionText(err), ":")
			}
			type row struct {
				tp   client.TopicPartition
				size int64
				lag  int64
				next bool
			}
			var rows []row
			for _, rt := range d.Topics {
				if len(wanted) > 0 && !slices.Contains(wanted, rt.Topic) {
					continue
				}
				for _, p := range rt.Partitions {
					rows = append(rows, row{client.TopicPartition{Topic: rt.Topic, Partition: p.Partition}, p.Size, p.OffsetLag, p.IsFuture})
				}
			}
			partitions := []any{}
			for _, r := range java.HashOrder(rows, 16, func(r row) int32 { return java.PartitionHash(r.tp.Topic, r.tp.Partition) }) {
				partitions = append(partitions, java.Object{{"partition", r.tp.String()}, {"size", r.size}, {"offsetLag", r.lag}, {"isFuture", r.next}})
			}
			dirs = append(dirs, java.Object{{"partitions", partitions}, {"error", bad}, {"logDir", d.Dir}})
		}
		list = append(list, java.Object{{"broker", id}, {"logDirs", dirs}})
	}
	e.printf("Received log directory information from brokers %s\n", java.CommaList(ask))
	line, err := java.JSON(java.Object{{"brokers", list}, {"version", 1}})
	if err != nil {
		return err
	}
	e.println(string(line))
	return nil
}
