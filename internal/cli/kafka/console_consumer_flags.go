// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"time"

	"gregor/internal/base/span"
	"gregor/internal/client"
)

// consoleFlags are the options that kafka-console-consumer and kafka-console-share-consumer share.
type consoleFlags struct {
	env *Env
	o   *options

	server, topic, group, oldProp, prop, oldFile, file        *option
	class, oldFmtProp, fmtProp, fmtFile, keyClass, valueClass *option
	maxMessages, timeout, systest                             *option
}

func newConsoleFlags(e *Env, o *options, oldFileName string) *consoleFlags {
	f := &consoleFlags{env: e, o: o}
	f.topic = o.text("topic", "topic", "The topic to read.")
	f.oldProp = o.text("consumer-property", "consumer_prop", "(Deprecated) old name of --command-property.")
	f.prop = o.text("command-property", "consumer_prop", "A consumer configuration, as name=value; may be repeated.")
	f.oldFile = o.text(oldFileName, "config file", "(Deprecated) old name of --command-config.")
	f.file = o.text("command-config", "config file", "File of consumer configurations; --command-property wins over it.")
	f.class = o.text("formatter", "class", "The class that prints records: one of Kafka's own.").def(defaultFormatterClass)
	f.oldFmtProp = o.text("property", "prop", "(Deprecated) old name of --formatter-property.")
	f.fmtProp = o.text("formatter-property", "prop", "How records are printed, as name=value, may be repeated:\n print.timestamp, print.key, print.offset, print.delivery, print.epoch, print.partition, print.headers, print.value (true or false)\n key.separator, line.separator, headers.separator, null.literal\n key.deserializer, value.deserializer, headers.deserializer")
	f.fmtFile = o.text("formatter-config", "config file", "File of formatter properties; --formatter-property wins over it.")
	f.maxMessages = o.integer("max-messages", "num_messages", "Stop after so many records.")
	f.timeout = o.long("timeout-ms", "timeout_ms", "Stop when no record came for so long.")
	f.server = o.text("bootstrap-server", "server to connect to", "REQUIRED: host:port of a broker, or several with commas between.")
	f.keyClass = o.text("key-deserializer", "deserializer for keys", "The class that reads keys.")
	f.valueClass = o.text("value-deserializer", "deserializer for values", "The class that reads values.")
	f.systest = o.flag("enable-systest-events", "Print shutdown_complete at the end, for Kafka's system tests.")
	f.group = o.text("group", "group id", "The group to join.")
	return f
}

func (f *consoleFlags) parse(args []string) error {
	if err := f.o.start(f.env, args); err != nil {
		return err
	}
	if err := f.o.onlyOne(f.oldProp, f.prop, f.oldFmtProp, f.fmtProp); err != nil {
		return failf("%s", err)
	}
	return nil
}

func (f *consoleFlags) deprecated(old, now *option) {
	if old.has {
		f.env.printf("Option --%s is deprecated and will be removed in a future version. Use --%s instead.\n", old.names[0], now.names[0])
		now.values = old.values
	}
}

// properties returns the configuration of the consumer; clientID is the default of client.id.
func (f *consoleFlags) properties(clientID string) (client.Properties, error) {
	if err := f.o.required(f.server); err != nil {
		return nil, err
	}
	for _, pair := range [][2]*option{{f.oldProp, f.prop}, {f.oldFile, f.file}} {
		if pair[0].has && pair[1].has {
			return nil, f.o.usage("Options --%s and --%s cannot be specified together.", pair[0].names[0], pair[1].names[0])
		}
	}
	f.deprecated(f.oldProp, f.prop)
	f.deprecated(f.oldFile, f.file)
	p, err := loadProperties(f.file.value())
	if err != nil {
		return nil, err
	}
	extra := keyValues(f.prop.values)
	groups := map[string]bool{}
	if f.group.has {
		groups[f.group.value()] = true
	}
	for _, m := range []map[string]string{p, extra} {
		if g, ok := m["group.id"]; ok {
			groups[g] = true
		}
	}
	if len(groups) > 1 {
		return nil, f.o.usage("The group ids provided in different places (directly using '--group', via '--command-property', or via '--command-config') do not match.")
	}
	p.Merge(extra)
	p["bootstrap.servers"] = f.server.value()
	if p["client.id"] == "" {
		p["client.id"] = clientID
	}
	for g := range groups {
		p["group.id"] = g
	}
	return p, nil
}

func (f *consoleFlags) formatter() (formatter, error) {
	if f.oldFmtProp.has && f.fmtProp.has {
		return nil, f.o.usage("Options --property and --formatter-property cannot be specified together.")
	}
	f.deprecated(f.oldFmtProp, f.fmtProp)
	fp, err := loadProperties(f.fmtFile.value())
	if err != nil {
		return nil, err
	}
	if v := f.keyClass.value(); v != "" {
		fp["key.deserializer"] = v
	}
	if v := f.valueClass.value(); v != "" {
		fp["value.deserializer"] = v
	}
	format, err := newFormatter(f.env, f.class.value(), fp.Merge(keyValues(f.fmtProp.values)))
	if err != nil {
		return nil, f.o.usage("%s", err)
	}
	return format, nil
}

// limits returns how many records to print (negative: no end), and how long to wait for one (0: for ever).
func (f *consoleFlags) limits() (records int64, patience time.Duration) {
	records = -1
	if f.maxMessages.has {
		records = f.maxMessages.int()
	}
	if f.timeout.has && f.timeout.int() >= 0 {
		patience = span.Millis(f.timeout.int())
	}
	return records, patience
}

func (f *consoleFlags) finish(count int64) {
	f.env.warnf("Processed a total of %d messages", count)
	if f.systest.has {
		f.env.println("shutdown_complete")
	}
}
