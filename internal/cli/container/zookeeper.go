// SPDX-License-Identifier: Apache-2.0

package container

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
)

// ZooKeeper is the ensemble through which a broker would have found the others of its cluster.
type ZooKeeper struct {
	Servers  []string
	Root     string // The path of the cluster, or "".
	BrokerID int
}

// IsLocal tells whether the ensemble is one server at a loopback address.
func (z ZooKeeper) IsLocal() bool {
	if len(z.Servers) != 1 {
		return false
	}
	host, _, _ := net.SplitHostPort(z.Servers[0]) // An address without a port counts as remote.
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// zooKeeperClusterID marks the volume of a node that has started alone. The user may then rewrite the file for several
// voters, beside which this node would go on as its own quorum.
const zooKeeperClusterID = "Z3JlZ29yLW9uZS1ub2RlIQ"

// SeveralBrokers is the refusal of a file for ZooKeeper with more than one broker: each would be a cluster of its own.
func SeveralBrokers(evidence string) error {
	return fmt.Errorf(`this seems to be one of several brokers for ZooKeeper: %s.
  Gregor's nodes find each other without ZooKeeper. On each broker (with KAFKA_CFG_ for Bitnami's variables):
    remove KAFKA_ZOOKEEPER_CONNECT, and give each broker its own KAFKA_BROKER_ID
    set KAFKA_PROCESS_ROLES=broker,controller and KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER
    set KAFKA_CONTROLLER_QUORUM_VOTERS to all ids and hosts, such as 1@kafka-1:9099,2@kafka-2:9099,3@kafka-3:9099
    set KAFKA_LISTENERS to the broker's listeners and CONTROLLER://:9099
    add CONTROLLER:PLAINTEXT to KAFKA_LISTENER_SECURITY_PROTOCOL_MAP, if that is set
  Then start with empty volumes, or keep KAFKA_ZOOKEEPER_CONNECT and take over Kafka's data with GREGOR_KAFKA_TAKEOVER=true`, evidence)
}

// takesOver tells whether the user has agreed to a start on Kafka's data.
func (n *node) takesOver() bool {
	return config.IsTrue(cmp.Or(n.env["GREGOR_KAFKA_TAKEOVER"], n.env["GREGOR_GREGOR_KAFKA_TAKEOVER"], n.get(config.Takeover)))
}

// replaceZooKeeper makes a broker for ZooKeeper its own controller.
func (n *node) replaceZooKeeper() error {
	if slices.Contains(config.ZooKeeperAuthorizers, n.get("authorizer.class.name")) {
		n.values["authorizer.class.name"] = config.StandardAuthorizer
	}

	connect := n.get("zookeeper.connect")
	maps.DeleteFunc(n.values, func(name, _ string) bool { return strings.HasPrefix(name, "zookeeper.") })
	if connect == "" {
		return nil
	}
	if n.takesOver() {
		n.values["zookeeper.connect"] = connect
	}
	if n.hasAny("process.roles") {
		if !n.takesOver() {
			n.notef("ignored, because process.roles is set: zookeeper.connect")
		}
		return nil
	}

	for _, name := range append([]string{"default.replication.factor", "min.insync.replicas"}, internalReplication...) {
		count, _ := strconv.Atoi(n.get(name)) // The broker reports what is no number.
		if count > 1 {
			return SeveralBrokers(fmt.Sprintf("%s is %d", name, count))
		}
	}

	if n.get("broker.id") == "-1" {
		delete(n.values, "broker.id")
	}
	if host := n.get("advertised.host.name"); host != "" {
		n.setDefault("advertised.listeners", "PLAINTEXT://"+net.JoinHostPort(host, cmp.Or(n.get("advertised.port"), "9092")))
		delete(n.values, "advertised.host.name")
		delete(n.values, "advertised.port")
	}

	servers, root, _ := strings.Cut(connect, "/")
	id, _ := strconv.Atoi(cmp.Or(n.get("broker.id"), n.get("node.id")))
	n.ZooKeeper = &ZooKeeper{Servers: config.SplitList(servers), Root: strings.TrimRight("/"+root, "/"), BrokerID: id}
	n.hasGeneratedID = !n.hasAny("broker.id", "node.id")
	if !n.takesOver() {
		n.notef("zookeeper.connect is set: this node is a cluster of its own, without the topics, users and ACLs in ZooKeeper")
	}
	return nil
}
