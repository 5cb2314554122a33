// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

func clusterArguments() *java.Arguments {
	a := java.NewArguments("kafka-cluster", "Shows a cluster's id, endpoints and API versions, and removes nodes that are gone.")
	for _, s := range []*java.Arguments{
		a.Sub("cluster-id", "Show the cluster's id."),
		a.Sub("unregister", "Forget a broker."),
		a.Sub("unregister-controller", "Forget a controller."),
		a.Sub("list-endpoints", "List where brokers or controllers are."),
		a.Sub("api-versions", "Show which requests brokers or controllers understand, and in which versions."),
	} {
		s.RequireOneOf(
			s.Store("--bootstrap-server", "-b").Help("Brokers to ask: host:port with commas between."),
			s.Store("--bootstrap-controller", "-C").Help("Controllers to ask: host:port with commas between."),
		)
		s.Store("--config").Help("(Deprecated) old name of --command-config.")
		s.Store("--command-config", "-c").Help("File of client properties.")
		switch s.Name {
		case "unregister":
			s.Store("--id", "-i").Integer().Bits(32).Required().Help("The broker to forget.")
		case "unregister-controller":
			s.Store("--id", "-i").Integer().Bits(32).Required().Help("The controller to forget.")
		case "list-endpoints":
			s.Toggle("--include-fenced-brokers").Help("List fenced brokers as well.")
		}
	}
	return a
}

// clusterClient sends requests to brokers, or to the controller that was named.
type clusterClient struct {
	cl     *kgo.Client
	direct *kgo.Broker
}

func (a clusterClient) request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if a.direct != nil {
		return a.direct.RetriableRequest(ctx, req)
	}
	return a.cl.Request(ctx, req)
}

// newClusterClient connects as --bootstrap-server or --bootstrap-controller says.
func newClusterClient(e *Env, p client.Properties, ns *java.Namespace) (clusterClient, error) {
	p["bootstrap.servers"] = ns.Get("bootstrap_server")
	if ns.Has("bootstrap_controller") {
		p["bootstrap.servers"] = ns.Get("bootstrap_controller")
	}
	_, cl, err := connectWith(e, p)
	if err != nil {
		return clusterClient{}, err
	}
	a := clusterClient{cl: cl}
	if ns.Has("bootstrap_controller") {
		a.direct = cl.SeedBrokers()[0]
	}
	return a, nil
}

func runCluster(ctx context.Context, e *Env, args []string) error {
	ns, err := clusterArguments().ParseHelpIsError(e.Out, args)
	if err != nil {
		return err
	}

	file := ns.Get("command_config")
	if ns.Has("config") {
		if ns.Has("command_config") {
			return java.Failf("--config and --command-config cannot be specified together.")
		}
		e.println("Option --config has been deprecated and will be removed in a future version. Use --command-config instead.")
		file = ns.Get("config")
	}
	conf, err := loadProperties(file)
	if err != nil {
		return err
	}

	controllers := ns.Has("bootstrap_controller")
	if ns.On("include_fenced_brokers") && controllers {
		return java.Failf("The option --include-fenced-brokers is only supported with --bootstrap-server option")
	}
	a, err := newClusterClient(e, conf, ns)
	if err != nil {
		return err
	}
	defer a.cl.Close()

	switch command := ns.Get("command"); command {
	case "unregister", "unregister-controller":
		return unregister(ctx, e, a, command, int32(ns.Int("id")))
	}

	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = ns.On("include_fenced_brokers")
	if controllers {
		req.EndpointType = 2
	}
	raw, err := a.request(ctx, req)
	if err != nil {
		return java.Failf("%s", java.ExceptionText(client.RequestError(err, "listNodes")))
	}
	resp := raw.(*kmsg.DescribeClusterResponse)
	if err := client.CodeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return java.Failf("%s", java.ExceptionText(err))
	}

	switch ns.Get("command") {
	case "cluster-id":
		e.println("Cluster ID: " + resp.ClusterID)
	case "api-versions":
		return clusterAPIVersions(ctx, e, conf, a, resp.Brokers)
	default:
		printEndpoints(e, resp.Brokers, controllers)
	}
	return nil
}

// unregister has the cluster forget a broker or a controller.
func unregister(ctx context.Context, e *Env, a clusterClient, command string, id int32) error {
	kind, name, api, forget := "broker", "Broker", "unregisterBroker", unregisterBroker
	if command == "unregister-controller" {
		kind = "controller"
		name = "Controller"
		api = "unregisterController"
		forget = unregisterController
	}
	warning := ""
	if command == "unregister" {
		warning = abandonedRepairs(describeAllLogDirs(ctx, a), id)
	}

	err := forget(ctx, a, id)
	if err == nil && warning != "" {
		e.warnf("WARNING: %s", warning) // Differs from Kafka, which repairs no logs.
	}
	switch {
	case err == nil:
		e.printf("%s %d is no longer registered.\n", name, id)
	case admin.IsUnsupported(err):
		e.printf("The target cluster does not support the %s unregistration API.\n", kind)
	default:
		return java.Failf("%s", java.ExceptionText(client.RequestError(err, api)))
	}
	return nil
}

func unregisterBroker(ctx context.Context, a clusterClient, id int32) error {
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = id
	raw, err := a.request(ctx, req)
	if err != nil {
		return err
	}
	resp := raw.(*kmsg.UnregisterBrokerResponse)
	return client.CodeError(resp.ErrorCode, resp.ErrorMessage)
}

// clusterAPIVersions asks each node, in the order of their ids. Controllers are not
// in the metadata of a client, so each gets a connection of its own.
func clusterAPIVersions(
	ctx context.Context, e *Env, conf client.Properties, a clusterClient, nodes []kmsg.DescribeClusterResponseBroker,
) error {
	slices.SortFunc(nodes, func(a, b kmsg.DescribeClusterResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	for _, n := range nodes {
		to := a.cl.Broker(int(n.NodeID))
		if a.direct != nil {
			conf["bootstrap.servers"] = net.JoinHostPort(n.Host, strconv.Itoa(int(n.Port)))
			_, cl, err := connectWith(e, conf)
			if err != nil {
				return err
			}
			defer cl.Close()
			to = cl.SeedBrokers()[0]
		}
		printAPIVersions(ctx, e, to, apiNode{id: n.NodeID, host: n.Host, port: n.Port, rack: n.Rack, fenced: n.IsFenced})
	}
	return nil
}

func printEndpoints(e *Env, nodes []kmsg.DescribeClusterResponseBroker, controllers bool) {
	hostW, rackW := 0, 0
	for _, b := range nodes {
		hostW = max(hostW, len(b.Host))
		if b.Rack != nil {
			rackW = max(rackW, len(*b.Rack))
		}
	}
	if len(nodes) == 0 {
		hostW = 100
	}
	if rackW == 0 {
		rackW = 10
	}
	row := func(id, host, port, rack, state, kind string) {
		e.printf("%-10s %-*s %-10s %-*s ", id, hostW, host, port, rackW, rack)
		if !controllers {
			e.printf("%-10s ", state)
		}
		e.printf("%-15s\n", kind)
	}
	row("ID", "HOST", "PORT", "RACK", "STATE", "ENDPOINT_TYPE")
	for _, b := range nodes {
		state, kind := "unfenced", "broker"
		if b.IsFenced {
			state = "fenced"
		}
		if controllers {
			kind = "controller"
		}
		row(strconv.Itoa(int(b.NodeID)), b.Host, strconv.Itoa(int(b.Port)), java.OrNull(b.Rack), state, kind)
	}
}
