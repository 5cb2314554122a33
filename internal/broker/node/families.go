// SPDX-License-Identifier: Apache-2.0

package node

import (
	"github.com/google/uuid"

	"gregor/internal/broker/api"
	"gregor/internal/broker/meta/plan"
)

// buildAPI makes the table of all requests, from the families of package api.
func (n *Node) buildAPI() error {
	b := n.live.Broker()
	failed := func(c *api.Call, err error) {
		n.logs.Logger(logAPI).Error("a request failed", "key", c.Key, "version", c.Version, "client_id", c.ClientID, "error", err)
	}
	here := hosted{n.table, &n.image}
	limits := &n.quotas.clients
	controller := api.WithoutWaits(n.controllerClient)
	n.sessions = api.NewSessions(b.Fetch.SessionSlots)
	admission, txnRows := n.txnFamilies()
	n.groupAPI = &api.Groups{
		Shards: n.groups, Cluster: n.topics, Topics: n.topics,
		MinSession: b.Groups.MinSession, MaxSession: b.Groups.MaxSession, NewID: uuid.NewString,
		Admission: admission, Logs: here,
	}
	families := [][]api.Route{
		api.NewProduce(api.ProduceConfig{Partitions: here, Metrics: n.metrics, Failed: failed, Errors: n.metrics.Errors, Admission: admission, Quotas: limits}).Routes(),
		api.NewFetch(api.FetchConfig{
			Partitions: here, Sessions: n.sessions, MaxBytes: b.Fetch.MaxBytes, Metrics: n.metrics, Failed: failed, Errors: n.metrics.Errors,
			Flushed: n.table, Inner: n.inner, Quotas: limits,
		}).Routes(),
		n.startSharePartitions(here),
		(&api.Offsets{Partitions: here}).Routes(),
		(&api.Records{Partitions: here}).Routes(),
		(&api.Producers{Partitions: here, ValidName: plan.CheckName}).Routes(),
		(&api.LogDirs{Partitions: here, Hosted: n.table, Cordoned: n.dirs.IsCordoned, Activity: n.reportActivity, Details: n.reportDetails}).Routes(),
		(&api.Elections{Controller: controller, Resign: n.resign}).Routes(),
		(&api.Metadata{
			Images: n, Creator: n.topics, NodeID: b.NodeID,
			DescribeLimit: func() int { return n.live.Broker().MaxPartitionsDescribed },
		}).Routes(),
		(&api.Topics{Controller: controller, DeleteEnabled: func() bool { return n.live.Broker().Creation.DeleteEnabled }}).Routes(),
		(&api.Cluster{Images: n, Controller: controller, Quorum: n, NodeID: b.NodeID}).Routes(),
		(&api.Configs{Live: n.live, Image: n.Image, Controller: controller, Loggers: n.logs}).Routes(),
		(&api.ACLs{Images: n, Controller: controller, Authorizer: func() bool { return b.Security.Authorizer }}).Routes(),
		(&api.ScramUsers{Images: n, Controller: controller}).Routes(),
		(&api.Tokens{Images: n, Controller: controller, Issuer: n.tokenIssuer()}).Routes(),
		(&api.ClientQuotas{Images: n, Controller: controller}).Routes(),
		n.groupAPI.Routes(),
		n.shareCoordinationRoutes(),
		(&api.StreamsGroups{Groups: n.groupAPI, Controller: api.Audited(controller, n.audit, n), Enabled: n.streamsEnabled}).Routes(),
		(&api.ConsumerGroups{
			Groups: n.groupAPI, Enabled: func() bool { return n.image.Load().Feature(groupVersion) > 0 }, Assignors: b.Consumer.Assignors,
		}).Routes(),
		(&api.Telemetry{
			Receiver: telemetryLog{n.logs.Logger(logClients)}, Subscriptions: n.telemetry.Load,
			MaxBytes: b.TelemetryMaxBytes, NewID: newID,
		}).Routes(),
		(&api.Brokers{Controller: controllerService{n.controllerService}}).Routes(),
		(&api.Voters{Quorum: n, Images: n}).Routes(),
		n.front.logins.Routes(),
		n.quorumRoutes(),
	}
	families = append(families, txnRows...)
	table, err := api.New(api.Config{
		Memory: n.memory, Quotas: limits, Failed: failed, Errors: n.metrics.Errors, Listeners: n.listenerKinds, Features: features{n.supported(), &n.image},
		Identity: func() (string, int32) { return n.entry.cluster, b.NodeID },
		Rules:    n.access.rules.Load, Images: n, Audit: n.audit,
	}, families...)
	if err != nil {
		return err
	}
	n.api = table
	n.front.build(table)
	return nil
}
