// SPDX-License-Identifier: Apache-2.0

package container

import (
	"errors"
	"net"
	"slices"
	"strings"
)

const (
	voters           = "controller.quorum.voters"
	bootstrapServers = "controller.quorum.bootstrap.servers"
)

// internalReplication are the properties whose defaults need three brokers.
var internalReplication = []string{
	"offsets.topic.replication.factor", "transaction.state.log.replication.factor", "transaction.state.log.min.isr",
	"share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr",
}

// completeRoles adds what the other images assume about a node's place in its cluster.
//
// Differs from Kafka: in apache/kafka any property removes the defaults, and the node does not start.
func (n *node) completeRoles() error {
	placed := n.hasAny("node.id", "broker.id", "process.roles", voters, bootstrapServers)
	switch {
	case n.bitnami, n.ZooKeeper != nil:
	case placed:
		return nil
	case !n.hasAny("listeners", "advertised.listeners", "listener.security.protocol.map"):
		return n.useDefaultsFile()
	}

	n.setDefault("process.roles", "broker,controller")
	n.setDefault("node.id", n.get("broker.id"))
	if len(n.list(voters)) <= 1 {
		n.setDefault("node.id", "1")
	}

	if n.hasAny(voters, bootstrapServers) || strings.Contains(n.get("listeners"), "CONTROLLER://") {
		n.setDefault("controller.listener.names", "CONTROLLER")
	}
	n.setDefault("listeners", "PLAINTEXT://:9092")
	if n.isController() && n.get("controller.listener.names") == "CONTROLLER" && !strings.Contains(n.get("listeners"), "CONTROLLER://") {
		n.values["listeners"] += ",CONTROLLER://:9093"
	}

	// A mounted file takes the place of the one that has these values in Bitnami's image.
	if len(n.mounted) == 0 || n.ZooKeeper != nil {
		for _, name := range internalReplication {
			n.setDefault(name, "1")
		}
	}
	if n.isController() && !n.hasAny(voters, bootstrapServers) {
		n.FormatFlags = []string{"--standalone"}
	}
	return nil
}

func (n *node) useDefaultsFile() error {
	_, defaults, err := n.readProperties(n.DefaultsFile)
	if n.hasAny("log.dir") || n.prefersVolumeTo(defaults["log.dirs"]) {
		delete(defaults, "log.dirs")
	}
	for name, value := range defaults {
		n.setDefault(name, value)
	}
	return err
}

func (n *node) isController() bool { return slices.Contains(n.list("process.roles"), "controller") }

// beginQuorum decides how a controller without controller.quorum.voters is formatted. It founds a cluster alone only if
// it names no controller but itself.
func (n *node) beginQuorum() error {
	switch initial := n.env["KAFKA_INITIAL_CONTROLLERS"]; {
	case !n.isController(), n.hasAny(voters):
	case initial != "":
		n.FormatFlags = []string{"--initial-controllers", initial}
	case n.FormatFlags != nil:
	case n.isOwnAddress(n.get(bootstrapServers)):
		n.FormatFlags = []string{"--standalone"}
	default:
		return errors.New("this controller does not know the first voters of its cluster: " +
			"set KAFKA_CONTROLLER_QUORUM_VOTERS=id@host:port,... or KAFKA_INITIAL_CONTROLLERS=id@host:port:directory,... for it")
	}
	return nil
}

func (n *node) isOwnAddress(address string) bool {
	host, port, err := net.SplitHostPort(address)
	if err != nil || !strings.Contains(n.get("listeners")+",", ":"+port+",") {
		return false
	}

	// Nodes on several machines may advertise one name, but a name without dots is that of one service.
	advertised := !strings.Contains(host, ".") && strings.Contains(n.get("advertised.listeners"), "://"+host+":")
	return advertised || slices.Contains([]string{"localhost", "127.0.0.1", n.Hostname}, host)
}
