// SPDX-License-Identifier: Apache-2.0

package container

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/config/jaas"
	"gregor/internal/config/jaasfile"
)

// ScramUser is a password that is stored when the cluster is formatted.
type ScramUser struct{ Mechanism, Name, Password string }

type account struct{ name, password string }

func (n *node) bitnamiMechanisms(secured []string) {
	n.setDefault(enabledMechanisms, "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512")
	for _, listener := range secured {
		if n.isControllerListener(listener) {
			n.setDefault(ofListener(listener, enabledMechanisms), n.get(controllerMechanism))
		}
	}
}

// bitnamiUsers makes logins and SCRAM users of Bitnami's variables. Unlike in that image, no password has a default.
func (n *node) bitnamiUsers(secured []string) error {
	if !n.bitnami {
		return nil
	}

	clients, err := n.clientAccounts()
	if err != nil {
		return err
	}
	for _, listener := range secured {
		for _, mechanism := range n.mechanisms(listener) {
			if err := n.bitnamiLogin(listener, mechanism, clients); err != nil {
				return err
			}
		}
	}

	// A pure controller stores the users too, although it has none of their listeners.
	for _, client := range clients {
		n.addScramUser(config.ScramSHA256, client)
		n.addScramUser(config.ScramSHA512, client)
	}
	n.addScramUser(n.get(interBrokerMechanism), n.nodeAccount("KAFKA_INTER_BROKER"))
	n.addScramUser(n.get(controllerMechanism), n.nodeAccount("KAFKA_CONTROLLER"))
	return nil
}

func (n *node) clientAccounts() ([]account, error) {
	if n.env["KAFKA_CLIENT_USERS"]+n.env["KAFKA_CLIENT_PASSWORDS"] == "" {
		return nil, nil
	}

	separates := func(r rune) bool { return strings.ContainsRune(",; \t\r\n", r) }
	names := strings.FieldsFunc(cmp.Or(n.env["KAFKA_CLIENT_USERS"], "user"), separates)
	passwords := strings.FieldsFunc(n.env["KAFKA_CLIENT_PASSWORDS"], separates)
	if len(names) != len(passwords) {
		return nil, fmt.Errorf("KAFKA_CLIENT_USERS has %d items, but KAFKA_CLIENT_PASSWORDS has %d", len(names), len(passwords))
	}

	accounts := make([]account, len(names))
	for i, name := range names {
		accounts[i] = account{name, passwords[i]}
	}
	return accounts, nil
}

var defaultNodeUsers = map[string]string{"KAFKA_INTER_BROKER": "user", "KAFKA_CONTROLLER": "controller_user"}

func (n *node) nodeAccount(prefix string) account {
	return account{cmp.Or(n.env[prefix+"_USER"], defaultNodeUsers[prefix]), n.env[prefix+"_PASSWORD"]}
}

func isScram(mechanism string) bool {
	return mechanism == config.ScramSHA256 || mechanism == config.ScramSHA512
}

func (n *node) addScramUser(mechanism string, a account) {
	if isScram(mechanism) && a.password != "" {
		n.Users = append(n.Users, ScramUser{mechanism, a.name, a.password})
	}
}

func (n *node) bitnamiLogin(listener, mechanism string, accepted []account) error {
	name := config.LoginProperty(listener, mechanism)
	if n.hasAny(name) || (mechanism != config.Plain && !isScram(mechanism)) {
		return nil
	}

	prefix := ""
	switch {
	case n.isControllerListener(listener):
		prefix, accepted = "KAFKA_CONTROLLER", nil
	case strings.EqualFold(listener, cmp.Or(n.get("inter.broker.listener.name"), n.get("security.inter.broker.protocol"))):
		prefix = "KAFKA_INTER_BROKER"
	}

	options := []string{"required"}
	if prefix != "" {
		own := n.nodeAccount(prefix)
		logsIn := prefix == "KAFKA_CONTROLLER" || mechanism == n.get(interBrokerMechanism)
		if own.password == "" && logsIn {
			return fmt.Errorf("nodes log in at the listener %s: set %s_PASSWORD, which has no default in this image", listener, prefix)
		}
		if own.password != "" {
			options = append(options, "username="+jaasfile.Quote(own.name), "password="+jaasfile.Quote(own.password))
			accepted = slices.Concat(accepted, []account{own})
		}
	}

	if isScram(mechanism) {
		n.values[name] = jaas.ScramModule + " " + strings.Join(options, " ") + ";"
		return nil
	}

	if len(accepted) == 0 {
		return fmt.Errorf("the listener %s offers PLAIN: set KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS, which has no default in this image", listener)
	}
	for _, a := range accepted {
		options = append(options, jaasfile.Quote("user_"+a.name)+"="+jaasfile.Quote(a.password))
	}
	n.values[name] = jaas.PlainModule + " " + strings.Join(options, " ") + ";"
	return nil
}
