// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// metricsTool is kafka-client-metrics.
type metricsTool struct {
	o   *java.Options
	env *Env
	cl  *kgo.Client

	server, config, alter, remove, describe, list *java.Option
	name, generate, interval, match, metrics      *java.Option
}

func newMetricsTool(e *Env) *metricsTool {
	o := java.NewOptions("Shows and changes which metrics brokers ask of their clients.")
	t := &metricsTool{o: o, env: e}
	t.server = o.Text("bootstrap-server", "server to connect to", "REQUIRED: host:port of a broker, or several with commas between.")
	t.config = o.Text("command-config", "command config property file", "File of client properties.")
	t.alter = o.Flag("alter", "Change a subscription.")
	t.remove = o.Flag("delete", "Remove a subscription.")
	t.describe = o.Flag("describe", "Show subscriptions.")
	t.list = o.Flag("list", "List subscriptions.")
	t.name = o.Text("name", "name", "The subscription.")
	t.generate = o.Flag("generate-name", "With --alter: make up a name.")
	t.interval = o.Text("interval", "push interval", "How often clients send, in milliseconds; empty for the default.")
	t.match = o.Text("match", "k1=v1,k2=v2", "Which clients: client_id, client_instance_id, client_software_name, client_software_version, client_source_address, client_source_port.")
	t.metrics = o.Text("metrics", "m1,m2", "Prefixes of the metrics asked for.")
	return t
}

func runClientMetrics(ctx context.Context, e *Env, args []string) error {
	t := newMetricsTool(e)
	if err := t.o.Start(e.Out, args); err != nil {
		return err
	}
	if err := t.check(); err != nil {
		return err
	}
	if err := t.o.CheckRepeats(t.match, t.metrics); err != nil {
		return t.failed(err)
	}
	_, cl, err := connect(e, t.config.Value(), t.server.Value())
	if err != nil {
		return err
	}
	defer cl.Close()
	t.cl = cl
	switch {
	case t.alter.Given:
		err = t.doAlter(ctx)
	case t.remove.Given:
		err = t.doDelete(ctx)
	default:
		err = t.doDescribe(ctx)
	}
	if err != nil {
		return t.failed(client.RequestError(err, "describeConfigs"))
	}
	return nil
}

func (t *metricsTool) failed(err error) error {
	t.env.println("Error while executing client metrics command : " + err.Error())
	return &java.Exit{Status: 1}
}

func (t *metricsTool) check() error {
	if java.CountGiven(t.alter, t.remove, t.describe, t.list) != 1 {
		return t.o.Usage("Command must include exactly one action: --alter, --delete, --describe or --list.")
	}
	if !t.server.Given {
		return java.Failf("--bootstrap-server must be specified.")
	}
	for _, r := range [][]*java.Option{
		{t.remove, t.generate, t.interval, t.match, t.metrics},
		{t.describe, t.generate, t.interval, t.match, t.metrics},
		{t.list, t.name, t.generate, t.interval, t.match, t.metrics},
	} {
		if err := t.o.Exclude(r[0], r[1:]...); err != nil {
			return err
		}
	}
	if t.alter.Given {
		if err := t.o.CheckRepeats(t.name, t.match, t.metrics); err != nil {
			return java.Failf("%s", err)
		}
		if t.name.Given == t.generate.Given {
			return java.Failf("One of --name or --generate-name must be specified with --alter.")
		}
		if v := t.interval.Value(); v != "" {
			if _, err := strconv.ParseInt(v, 10, 32); err != nil {
				return java.Failf("Invalid interval value. Enter an integer, or leave empty to reset.")
			}
		}
	}
	if t.remove.Given && !t.name.Given {
		return java.Failf("A client metrics resource name must be specified with --delete.")
	}
	return nil
}

func (t *metricsTool) doAlter(ctx context.Context) error {
	name := t.name.Value()
	if t.generate.Given {
		name = java.UUIDText(java.RandomUUID())
	}
	set := map[string]string{}
	for key, s := range map[string]*java.Option{"interval.ms": t.interval, "metrics": t.metrics, "match": t.match} {
		if s.Given {
			set[key] = strings.Join(s.Values, ",")
		}
	}
	if err := t.change(ctx, name, set); err != nil {
		return err
	}
	t.env.println("Altered client metrics config for " + name + ".")
	return nil
}

func (t *metricsTool) doDelete(ctx context.Context) error {
	name := t.name.Value()
	configs, err := t.configs(ctx, name)
	if err != nil {
		return err
	}
	unset := map[string]string{}
	for _, c := range configs {
		unset[c.Name] = ""
	}
	if err := t.change(ctx, name, unset); err != nil {
		return err
	}
	t.env.println("Deleted client metrics config for " + name + ".")
	return nil
}

// doDescribe serves --describe and --list.
func (t *metricsTool) doDescribe(ctx context.Context) error {
	names, err := t.names(ctx)
	switch {
	case err != nil:
		return err
	case t.list.Given:
		t.env.println(strings.Join(names, "\n"))
		return nil
	case t.name.Given && !slices.Contains(names, t.name.Value()):
		t.env.println("The client metric resource " + t.name.Value() + " doesn't exist and doesn't have dynamic config.")
		return nil
	case t.name.Given:
		names = []string{t.name.Value()}
	}
	for _, name := range names {
		configs, err := t.configs(ctx, name)
		if err != nil {
			return err
		}
		t.env.println("Client metrics configs for " + name + " are:")
		for _, c := range configs {
			t.env.println("  " + c.Name + "=" + java.OrNull(c.Value))
		}
	}
	return nil
}

func (t *metricsTool) names(ctx context.Context) ([]string, error) {
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeClientMetrics)}
	resp, err := req.RequestWith(ctx, t.cl)
	if err != nil {
		return nil, err
	}
	if err := client.CodeError(resp.ErrorCode, nil); err != nil {
		return nil, err
	}
	var out []string
	for _, r := range resp.ConfigResources {
		out = append(out, r.Name)
	}
	return out, nil
}

// configs are a subscription's settings in the order of the broker's answer.
func (t *metricsTool) configs(ctx context.Context, name string) ([]kmsg.DescribeConfigsResponseResourceConfig, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	r := kmsg.NewDescribeConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeClientMetrics, name
	req.Resources = append(req.Resources, r)
	raw, err := t.cl.Request(ctx, req)
	if err != nil {
		return nil, err
	}
	for _, res := range raw.(*kmsg.DescribeConfigsResponse).Resources {
		return res.Configs, client.CodeError(res.ErrorCode, res.ErrorMessage)
	}
	return nil, nil
}

// change sets what has a value and deletes what has none.
func (t *metricsTool) change(ctx context.Context, name string, set map[string]string) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeClientMetrics, name
	for k, v := range set {
		c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		c.Name, c.Op = k, kmsg.IncrementalAlterConfigOpDelete
		if v != "" {
			c.Op, c.Value = kmsg.IncrementalAlterConfigOpSet, &v
		}
		r.Configs = append(r.Configs, c)
	}
	req.Resources = append(req.Resources, r)
	raw, err := t.cl.Request(ctx, req)
	if err != nil {
		return err
	}
	for _, res := range raw.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		if err := client.CodeError(res.ErrorCode, res.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}
