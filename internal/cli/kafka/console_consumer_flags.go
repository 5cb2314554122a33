// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"time"

	"gregor/internal/base/span"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// consoleFlags are the options that kafka-console-consumer and kafka-console-share-consumer share.
type consoleFlags struct {
	env *Env
	o   *java.Options

	server, topic, group, oldProp, prop, oldFile, file        *java.Option
	class, oldFmtProp, fmtProp, fmtFile, keyClass, valueClass *java.Option
	maxMessages, timeout, systest                             *java.Option
}

func newConsoleFlags(e *Env, o *java.Options, oldFileName string) *consoleFlags {
	f := &consoleFlags{env: e, o: o}
	f.topic = o.Text("topic", "topic", "The topic to read.")
	f.oldProp = o.Text("consumer-property", "consumer_prop", "(Deprecated) old name of --command-property.")
	f.prop = o.Text("command-property", "consumer_prop", "A consumer configuration, as name=value; may be repeated.")
	f.oldFile = o.Text(oldFileName, "config file", "(Deprecated) old name of --command-config.")
	f.file = o.Text("command-config", "config file", "File of consumer configurations; --command-property wins over it.")
	f.class = o.Text("formatter", "class", "The class that prints records: one of Kafka's own.").Default(defaultFormatterClass)
	f.oldFmtProp = o.Text("property", "prop", "(Deprecated) old name of --formatter-property.")
	f.fmtProp = o.Text("formatter-property", "prop", "How records are printed, as name=value, may be repeated:\n print.timestamp, print.key, print.offset, print.delivery, print.epoch, print.partition, print.headers, print.value (true or false)\n key.separator, line.separator, headers.separator, null.literal\n key.deserializer, value.deserializer, headers.deserializer")
	f.fmtFile = o.Text("formatter-config", "config file", "File of formatter properties; --formatter-property wins over it.")
	f.maxMessages = o.Integer("max-messages", "num_messages", "Stop after so many records.")
	f.timeout = o.Long("timeout-ms", "timeout_ms", "Stop when no record came for so long.")
	f.server = o.Text("bootstrap-server", "server to connect to", "REQUIRED: host:port of a broker, or several with commas between.")
	f.keyClass = o.Text("key-deserializer", "deserializer for keys", "The class that reads keys.")
	f.valueClass = o.Text("value-deserializer", "deserializer for values", "The class that reads values.")
	f.systest = o.Flag("enable-systest-events", "Print shutdown_complete at the end, for Kafka's system tests.")
	f.group = o.Text("group", "group id", "The group to join.")
	return f
}

func (f *consoleFlags) parse(args []string) error {
	if err := f.o.Start(f.env.Out, args); err != nil {
		return err
	}
	if err := f.o.CheckRepeats(f.oldProp, f.prop, f.oldFmtProp, f.fmtProp); err != nil {
		return java.Failf("%s", err)
	}
	return nil
}

func (f *consoleFlags) deprecated(old, now *java.Option) {
	if old.Given {
		f.env.printf("Option --%s is deprecated and will be removed in a future version. Use --%s instead.\n", old.Names[0], now.Names[0])
		now.Values = old.Values
	}
}

// properties returns the configuration of the consumer; clientID is the default of client.id.
func (f *consoleFlags) properties(clientID string) (client.Properties, error) {
	if err := f.o.Require(f.server); err != nil {
		return nil, err
	}
	for _, pair := range [][2]*java.Option{{f.oldProp, f.prop}, {f.oldFile, f.file}} {
		if pair[0].Given && pair[1].Given {
			return nil, f.o.Usage("Options --%s and --%s cannot be specified together.", pair[0].Names[0], pair[1].Names[0])
		}
	}
	f.deprecated(f.oldProp, f.prop)
	f.deprecated(f.oldFile, f.file)
	p, err := loadProperties(f.file.Value())
	if err != nil {
		return nil, err
	}
	extra := java.KeyValues(f.prop.Values)
	groups := map[string]bool{}
	if f.group.Given {
		groups[f.group.Value()] = true
	}
	for _, m := range []map[string]string{p, extra} {
		if g, ok := m["group.id"]; ok {
			groups[g] = true
		}
	}
	if len(groups) > 1 {
		return nil, f.o.Usage("The group ids provided in different places (directly using '--group', via '--command-property', or via '--command-config') do not match.")
	}
	p.Merge(extra)
	p["bootstrap.servers"] = f.server.Value()
	if p["client.id"] == "" {
		p["client.id"] = clientID
	}
	for g := range groups {
		p["group.id"] = g
	}
	return p, nil
}

func (f *consoleFlags) formatter() (formatter, error) {
	if f.oldFmtProp.Given && f.fmtProp.Given {
		return nil, f.o.Usage("Options --property and --formatter-property cannot be specified together.")
	}
	f.deprecated(f.oldFmtProp, f.fmtProp)
	fp, err := loadProperties(f.fmtFile.Value())
	if err != nil {
		return nil, err
	}
	if v := f.keyClass.Value(); v != "" {
		fp["key.deserializer"] = v
	}
	if v := f.valueClass.Value(); v != "" {
		fp["value.deserializer"] = v
	}
	format, err := newFormatter(f.env, f.class.Value(), fp.Merge(java.KeyValues(f.fmtProp.Values)))
	if err != nil {
		return nil, f.o.Usage("%s", err)
	}
	return format, nil
}

// limits returns how many records to print (negative: no end), and how long to wait for one (0: for ever).
func (f *consoleFlags) limits() (records int64, timeout time.Duration) {
	records = -1
	if f.maxMessages.Given {
		records = f.maxMessages.Int()
	}
	if f.timeout.Given && f.timeout.Int() >= 0 {
		timeout = span.Millis(f.timeout.Int())
	}
	return records, timeout
}

func (f *consoleFlags) finish(count int64) {
	f.env.warnf("Processed a total of %d messages", count)
	if f.systest.Given {
		f.env.println("shutdown_complete")
	}
}
