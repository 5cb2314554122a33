// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// configKinds are the entity types in the order of Kafka's messages.
var configKinds = []string{"topics", "clients", "users", "brokers", "broker-loggers", "ips", "client-metrics", "groups"}

// resources are the kinds that DescribeConfigs knows, and the source of what
// was set on one of them by itself.
var resources = map[string]struct {
	kind   kmsg.ConfigResourceType
	source kmsg.ConfigSource
}{
	"topics":         {kmsg.ConfigResourceTypeTopic, kmsg.ConfigSourceDynamicTopicConfig},
	"brokers":        {kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicBrokerConfig},
	"broker-loggers": {kmsg.ConfigResourceTypeBrokerLogger, 0},
	"client-metrics": {kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigSourceClientMetricsConfig},
	"groups":         {kmsg.ConfigResourceTypeGroupConfig, kmsg.ConfigSourceGroupConfig},
}

type entity struct {
	kind    string
	name    string
	hasName bool // else all of the kind
}

type configsTool struct {
	o   *java.Options
	env *Env
	adm *kadm.Client
	cl  *kgo.Client
	// direct is the controller to ask by --bootstrap-controller, else nil.
	direct *kgo.Broker

	server, controller, config, alter, describe, all *java.Option
	kind, name, byDefault                            *java.Option
	add, addFile, remove                             *java.Option
	flags, defaults                                  []entityFlag

	entities []entity
}

type entityFlag struct {
	o    *java.Option
	kind string
}

func newConfigsTool(e *Env) *configsTool {
	o := java.NewOptions("Shows and changes configurations of topics, brokers, loggers, clients, users, ips, client metrics and groups.")
	t := &configsTool{o: o, env: e}
	t.server = o.Text("bootstrap-server", "server to connect to", "host:port of a broker, or several with commas between.")
	t.controller = o.Text("bootstrap-controller", "controller to connect to", "host:port of a controller, or several with commas between.")
	t.config = o.Text("command-config", "command config property file", "File of client properties.")
	t.alter = o.Flag("alter", "Change configurations.")
	t.describe = o.Flag("describe", "Show configurations.")
	t.all = o.Flag("all", "With --describe: also what was not set on the entity itself.")
	t.kind = o.Text("entity-type", "", "One of "+strings.Join(configKinds, ", ")+".")
	t.name = o.Text("entity-name", "", "The entity: a topic, client id, user, broker id, ip, subscription or group.")
	t.byDefault = o.Flag("entity-default", "What all clients, users, brokers or ips start from.")
	t.add = o.Text("add-config", "", "Configurations to set: k1=v1,k2=[v1,v2]; brackets hold values with commas.")
	t.addFile = o.Text("add-config-file", "", "File of configurations to set.")
	t.remove = o.Text("delete-config", "", "Names of configurations to remove, with commas between.")
	for _, f := range [][3]string{
		{"topic", "topics", "A topic."}, {"client", "clients", "A client id."}, {"user", "users", "A user."}, {"broker", "brokers", "A broker's id."},
		{"broker-logger", "broker-loggers", "The id of a broker, for its loggers."}, {"ip", "ips", "An ip."},
		{"client-metrics", "client-metrics", "A client metrics subscription."}, {"group", "groups", "A group."},
	} {
		t.flags = append(t.flags, entityFlag{o.Text(f[0], "", f[2]), f[1]})
	}
	for _, f := range [][2]string{
		{"client-defaults", "clients"}, {"user-defaults", "users"}, {"broker-defaults", "brokers"}, {"ip-defaults", "ips"},
	} {
		t.defaults = append(t.defaults, entityFlag{o.Flag(f[0], "What all "+f[1]+" start from."), f[1]})
	}
	return t
}

func runConfigs(ctx context.Context, e *Env, args []string) error {
	t := newConfigsTool(e)
	if err := t.o.Parse(args); err != nil {
		return java.Failf("%s", err)
	}
	if err := t.o.MaybeHelp(e.Out); err != nil {
		return err
	}
	if err := t.o.CheckRepeats(t.kind, t.name, t.remove); err != nil {
		return java.Failf("%s", err)
	}
	if err := t.check(args); err != nil {
		return err
	}

	conf, err := loadProperties(t.config.Value())
	if err != nil {
		return err
	}
	conf["bootstrap.servers"] = t.server.Value()
	if t.controller.Given {
		conf["bootstrap.servers"] = t.controller.Value()
	}
	if t.alter.Given && slices.ContainsFunc(t.entities, func(x entity) bool { return !x.hasName }) {
		return java.Failf("An entity name must be specified for every entity type")
	}

	if t.adm, t.cl, err = connectWith(e, conf); err != nil {
		return err
	}
	defer t.cl.Close()
	if t.controller.Given {
		t.direct = t.cl.SeedBrokers()[0]
	}

	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if t.alter.Given {
		err = t.doAlter(ctx)
	} else {
		err = t.doDescribe(ctx)
	}
	if err == nil || java.IsExit(err) {
		return err
	}
	return java.Failf("Error while executing config command with args '%s'\n%s", strings.Join(args, " "), java.ExceptionText(client.RequestError(err, "describeConfigs")))
}

// request goes to the controller that was named, or wherever it belongs.
func (t *configsTool) request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if t.direct != nil {
		return t.direct.RetriableRequest(ctx, req)
	}
	return t.cl.Request(ctx, req)
}
