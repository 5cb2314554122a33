// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

func runClientMetrics(ctx context.Context, e *Env, args []string) error {
	o := java.NewOptions("Shows and changes which metrics brokers ask of their clients.")
	server := o.Text("bootstrap-server", "server to connect to", "REQUIRED: host:port of a broker, or several with commas between.")
	config := o.Text("command-config", "command config property file", "File of client properties.")
	alter := o.Flag("alter", "Change a subscription.")
	remove := o.Flag("delete", "Remove a subscription.")
	describe := o.Flag("describe", "Show subscriptions.")
	list := o.Flag("list", "List subscriptions.")
	name := o.Text("name", "name", "The subscription.")
	generate := o.Flag("generate-name", "With --alter: make up a name.")
	interval := o.Text("interval", "push interval", "How often clients send, in milliseconds; empty for the default.")
	match := o.Text("match", "k1=v1,k2=v2", "Which clients: client_id, client_instance_id, client_software_name, client_software_version, client_source_address, client_source_port.")
	metrics := o.Text("metrics", "m1,m2", "Prefixes of the metrics asked for.")
	if err := o.Start(e.Out, args); err != nil {
		return err
	}
	if java.CountGiven(alter, remove, describe, list) != 1 {
		return o.Usage("Command must include exactly one action: --alter, --delete, --describe or --list.")
	}
	if !server.Given {
		return java.Failf("--bootstrap-server must be specified.")
	}
	for _, r := range [][]*java.Option{{remove, generate, interval, match, metrics}, {describe, generate, interval, match, metrics}, {list, name, generate, interval, match, metrics}} {
		if err := o.Exclude(r[0], r[1:]...); err != nil {
			return err
		}
	}
	if alter.Given {
		if err := o.CheckRepeats(name, match, metrics); err != nil {
			return java.Failf("%s", err)
		}
		if name.Given == generate.Given {
			return java.Failf("One of --name or --generate-name must be specified with --alter.")
		}
		if v := interval.Value(); v != "" {
			if _, err := strconv.ParseInt(v, 10, 32); err != nil {
				return java.Failf("Invalid interval value. Enter an integer, or leave empty to reset.")
			}
		}
	}
	if remove.Given && !name.Given {
		return java.Failf("A client metrics resource name must be specified with --delete.")
	}
	failed := func(err error) error {
		e.println("Error while executing client metrics command : " + err.Error())
		return &java.Exit{Status: 1}
	}
	if err := o.CheckRepeats(match, metrics); err != nil {
		return failed(err)
	}
	adm, cl, err := connect(e, config.Value(), server.Value())
	if err != nil {
		return err
	}
	defer cl.Close()
	t := &configsTool{env: e, adm: adm, cl: cl}
	m := metricsTool{t, cl}
	switch {
	case alter.Given:
		id := name.Value()
		if generate.Given {
			id = java.UUIDText(java.RandomUUID())
		}
		set := map[string]string{}
		for key, s := range map[string]*java.Option{"interval.ms": interval, "metrics": metrics, "match": match} {
			if s.Given {
				set[key] = strings.Join(s.Values, ",")
			}
		}
		if err = m.change(ctx, id, set); err == nil {
			e.println("Altered client metrics config for " + id + ".")
		}
	case remove.Given:
		var have []kmsg.DescribeConfigsResponseResourceConfig
		x := entity{kind: "client-metrics", name: name.Value()}
		if have, err = t.configsOf(ctx, x, true); err == nil {
			set := map[string]string{}
			for _, c := range have {
				set[c.Name] = ""
			}
			if err = m.change(ctx, x.name, set); err == nil {
				e.println("Deleted client metrics config for " + x.name + ".")
			}
		}
	default:
		var names []string
		if names, err = m.names(ctx); err != nil {
			break
		}
		if list.Given {
			e.println(strings.Join(names, "\n"))
			break
		}
		if name.Given {
			found := false
			for _, n := range names {
				found = found || n == name.Value()
			}
			if !found {
				e.println("The client metric resource " + name.Value() + " doesn't exist and doesn't have dynamic config.")
				break
			}
			names = []string{name.Value()}
		}
		for _, n := range names {
			var have []kmsg.DescribeConfigsResponseResourceConfig
			if have, err = m.configs(ctx, n); err != nil {
				break
			}
			e.println("Client metrics configs for " + n + " are:")
			for _, c := range have {
				e.println("  " + c.Name + "=" + java.OrNull(c.Value))
			}
		}
	}
	if err == nil || java.IsExit(err) {
		return err
	}
	return failed(client.RequestError(err, "describeConfigs"))
}

type metricsTool struct {
	*configsTool
	cl *kgo.Client
}

func (m metricsTool) names(ctx context.Context) ([]string, error) {
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeClientMetrics)}
	resp, err := req.RequestWith(ctx, m.cl)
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
func (m metricsTool) configs(ctx context.Context, name string) ([]kmsg.DescribeConfigsResponseResourceConfig, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	r := kmsg.NewDescribeConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeClientMetrics, name
	req.Resources = append(req.Resources, r)
	raw, err := m.cl.Request(ctx, req)
	if err != nil {
		return nil, err
	}
	for _, res := range raw.(*kmsg.DescribeConfigsResponse).Resources {
		return res.Configs, client.CodeError(res.ErrorCode, res.ErrorMessage)
	}
	return nil, nil
}

// change sets what has a value and deletes what has none.
func (m metricsTool) change(ctx context.Context, name string, set map[string]string) error {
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
	raw, err := m.cl.Request(ctx, req)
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
