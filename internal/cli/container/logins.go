// SPDX-License-Identifier: Apache-2.0

package container

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/config/jaasfile"
)

// listenersWith returns the listeners of this node and of its controllers whose protocol contains a word, SASL or SSL.
func (n *node) listenersWith(word string) []string {
	protocols := map[string]string{}
	for _, pair := range n.list("listener.security.protocol.map") {
		name, protocol, _ := strings.Cut(strings.ToUpper(pair), ":")
		protocols[strings.TrimSpace(name)] = protocol
	}

	var names []string
	for _, listener := range slices.Concat(n.list("listeners"), n.list("controller.listener.names")) {
		name, _, _ := strings.Cut(strings.ToUpper(listener), "://")
		if strings.Contains(cmp.Or(protocols[name], name), word) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func ofListener(listener, property string) string {
	return "listener.name." + strings.ToLower(listener) + "." + property
}

func (n *node) isControllerListener(listener string) bool {
	return slices.ContainsFunc(n.list("controller.listener.names"), func(name string) bool { return strings.EqualFold(name, listener) })
}

const (
	enabledMechanisms    = "sasl.enabled.mechanisms"
	controllerMechanism  = "sasl.mechanism.controller.protocol"
	interBrokerMechanism = "sasl.mechanism.inter.broker.protocol"
)

// mechanisms returns those that a listener offers, and the one with which this node logs in there as a controller's client.
func (n *node) mechanisms(listener string) []string {
	all := config.SplitList(cmp.Or(n.get(ofListener(listener, enabledMechanisms)), n.get(enabledMechanisms), config.GSSAPI))
	if n.isControllerListener(listener) {
		all = append(all, n.list(controllerMechanism)...)
	}
	return all
}

// readLogins gives each SASL listener its logins. As in Kafka, a property wins over the listener's entry in the JAAS file,
// and that over the entry KafkaServer.
func (n *node) readLogins() error {
	secured := n.listenersWith("SASL")
	if n.bitnami && len(secured) > 0 {
		n.bitnamiMechanisms(secured)
	}

	for _, listener := range secured {
		for _, mechanism := range n.mechanisms(listener) {
			if err := n.readLogin(listener, mechanism); err != nil {
				return err
			}
		}
	}
	return n.bitnamiUsers(secured)
}

func (n *node) readLogin(listener, mechanism string) error {
	name := config.LoginProperty(listener, mechanism)
	path := cmp.Or(jaasfile.Path(n.env["KAFKA_OPTS"]), bitnamiConfig+"kafka_jaas.conf")
	if file, ok := strings.CutPrefix(path, bitnamiConfig); ok {
		path = n.bitnamiFile(file)
	}
	if path == "" || n.hasAny(name) {
		return nil
	}

	data, err := n.ReadFile(path)
	if err != nil {
		// A listener may do without it, as one for SCRAM does. The broker refuses one that cannot.
		n.notef("warning: no login for %s at the listener %s, because the JAAS file cannot be read: %v", mechanism, listener, err)
		return nil
	}
	file, err := jaasfile.Parse(data, n.env["KAFKA_OPTS"])
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}

	n.setDefault(name, file.ListenerLogin(listener, mechanism))
	return nil
}
