// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"gregor/internal/base/javatime"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

const perfTimeoutWarning = "WARNING: Exiting before consuming the expected number of records: timeout (%d ms) exceeded. You can use the --timeout option to increase the timeout.\n"

// perfFlags are the options that kafka-consumer-perf-test and kafka-share-consumer-perf-test share.
type perfFlags struct {
	env *Env
	o   *java.Options

	server, topic, group, fetch, prop, oldFile, file *java.Option
	oldNum, num, timeout                             *java.Option
	metrics, detailed, interval, format, noHeader    *java.Option

	// dates is the pattern of --date-format. parse sets it.
	dates *javatime.Pattern
}

func newPerfFlags(e *Env, o *java.Options, group string) *perfFlags {
	f := &perfFlags{env: e, o: o}
	f.server = o.Text("bootstrap-server", "server to connect to", "REQUIRED: host:port of a broker, or several with commas between.")
	f.topic = o.Text("topic", "topic", "The topic to read.")
	f.group = o.Text("group", "gid", "The group.").Default(group)
	f.fetch = o.Integer("fetch-size", "size", "Bytes to fetch at once.").Default("1048576")
	f.prop = o.Text("command-property", "prop1=val1", "A consumer configuration, as name=value; may be repeated.")
	f.oldFile = o.Text("consumer.config", "config file", "(Deprecated) old name of --command-config.")
	f.file = o.Text("command-config", "config file", "File of consumer configurations.")
	f.metrics = o.Flag("print-metrics", "Print what the client counted at the end.")
	f.detailed = o.Flag("show-detailed-stats", "Print a line each --reporting-interval.")
	f.timeout = o.Long("timeout", "milliseconds", "Stop when no record came for so long.").Default("10000").OptionalValue()
	f.oldNum = o.Long("messages", "count", "(Deprecated) old name of --num-records.")
	f.num = o.Long("num-records", "count", "REQUIRED: how many records.")
	f.interval = o.Long("reporting-interval", "interval_ms", "Milliseconds between lines of progress.").Default("5000")
	f.format = o.Text("date-format", "date format", "How times are printed, as Java's SimpleDateFormat has it.").Default("yyyy-MM-dd HH:mm:ss:SSS")
	f.noHeader = o.Flag("hide-header", "Leave out the line with the names of columns.")
	o.Integer("socket-buffer-size", "size", "Size of the socket's buffer.").Default("2097152")
	return f
}

// parse reads the arguments, which must have exactly one of the options of subscription.
func (f *perfFlags) parse(args []string, subscription ...*java.Option) error {
	if err := f.o.Start(f.env.Out, args); err != nil {
		return err
	}
	if err := f.o.CheckRepeats(f.prop); err != nil {
		return java.Failf("%s", err)
	}
	if err := f.o.Require(f.server); err != nil {
		return err
	}
	if err := f.o.RequireOneOf(subscription...); err != nil {
		return err
	}
	if err := f.o.RequireOneOf(f.oldNum, f.num); err != nil {
		return err
	}
	if err := f.o.Exclude(f.oldFile, f.file); err != nil {
		return err
	}

	// Differs from Kafka: a letter without a meaning, such as the T of ISO 8601, is printed, because a refusal would help nobody.
	dates, err := javatime.CompileLenient(f.format.Value())
	if err != nil {
		return java.Failf("--date-format: %s", err)
	}
	f.dates = dates.WithJavaNumbers()

	if f.oldNum.Given {
		f.env.println("Warning: --messages is deprecated. Use --num-records instead.")
		f.num.Values = f.oldNum.Values
	}
	if f.oldFile.Given {
		f.env.println("Warning: --consumer.config is deprecated. Use --command-config instead.")
		f.file.Values = f.oldFile.Values
	}
	return nil
}

// properties returns the configuration of the consumer; clientID is the default of client.id.
func (f *perfFlags) properties(clientID string) (client.Properties, error) {
	if f.interval.Int() <= 0 {
		return nil, java.Failf("Reporting interval must be greater than 0.")
	}
	p, err := loadProperties(f.file.Value())
	if err != nil {
		return nil, err
	}
	p.Merge(java.KeyValues(f.prop.Values))
	if p["client.id"] == "" {
		p["client.id"] = clientID
	}
	p["bootstrap.servers"] = f.server.Value()
	p["group.id"] = f.group.Value()
	return p, nil
}
