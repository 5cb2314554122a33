// SPDX-License-Identifier: Apache-2.0

package container

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/base/lazyregexp"
)

const bitnamiConfig = "/opt/bitnami/kafka/config/"

// bitnamiVariable matches the variables of Bitnami's image that are no properties.
var bitnamiVariable = lazyregexp.New(`^KAFKA_(ENABLE_KRAFT|KRAFT_\w+|CLUSTER_ID|TLS_\w+|CERTIFICATE_PASSWORD|` +
	`CLIENT_(USERS|PASSWORDS|LISTENER_NAME|SASL_MECHANISMS?)|(INTER_BROKER|CONTROLLER|BROKER)_(USER|PASSWORD))(_FILE)?$`)

var bitnamiSynonyms = [][2]string{
	{"KAFKA_KRAFT_CLUSTER_ID", "CLUSTER_ID"}, {"KAFKA_CLUSTER_ID", "CLUSTER_ID"},
	{"KAFKA_BROKER_USER", "KAFKA_CLIENT_USERS"}, {"KAFKA_BROKER_PASSWORD", "KAFKA_CLIENT_PASSWORDS"},
	{"KAFKA_LOGS_DIRS", "KAFKA_LOG_DIRS"}, {"KAFKA_SEGMENT_BYTES", "KAFKA_LOG_SEGMENT_BYTES"},
	{"KAFKA_MAX_MESSAGE_BYTES", "KAFKA_MESSAGE_MAX_BYTES"},
}

// bitnamiListeners keeps the underscore in the names of two listeners.
var bitnamiListeners = strings.NewReplacer("NAME_SASL_SSL_", "NAME_SASL__SSL_", "NAME_SASL_PLAINTEXT_", "NAME_SASL__PLAINTEXT_")

// isForBitnami is false of a file that is complete without Bitnami's variables. Files for the other images often have
// some left over, which have no effect there.
func (n *node) isForBitnami() bool {
	hasRoles := n.env["KAFKA_PROCESS_ROLES"] != "" && n.env["KAFKA_LISTENERS"] != ""
	if hasRoles || n.exists(n.MountedFile) {
		return false
	}

	for name := range n.env {
		if strings.HasPrefix(name, "KAFKA_CFG_") || bitnamiVariable().MatchString(name) {
			return true
		}
	}
	return false
}

// renameBitnamiVariables gives Bitnami's variables the names that they have in apache/kafka.
func (n *node) renameBitnamiVariables() error {
	n.bitnami = n.isForBitnami()
	if !n.bitnami {
		return nil
	}

	for _, name := range slices.Sorted(maps.Keys(n.env)) {
		if rest, ok := strings.CutPrefix(name, "KAFKA_CFG_"); ok {
			n.env["KAFKA_"+bitnamiListeners.Replace(rest)] = n.env[name]
			delete(n.env, name)
		}
		if err := n.readSecretVariable(name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}

	for _, pair := range bitnamiSynonyms {
		if value := n.env[pair[0]]; value != "" {
			n.env[pair[1]] = cmp.Or(n.env[pair[1]], value)
			delete(n.env, pair[0])
		}
	}

	// This image does not derive its port from the advertised one, which may be that of the host.
	advertised := n.env["KAFKA_ADVERTISED_LISTENERS"]
	onlyPlaintext := strings.HasPrefix(advertised, "PLAINTEXT://") && !strings.Contains(advertised, ",")
	if onlyPlaintext && n.env["KAFKA_LISTENERS"] == "" {
		n.env["KAFKA_LISTENERS"] = cmp.Or(n.get("listeners"), "PLAINTEXT://:9092")
	}
	if n.env["KAFKA_PROCESS_ROLES"] == "controller" {
		n.setDefault("advertised.listeners", advertised)
		delete(n.env, "KAFKA_ADVERTISED_LISTENERS")
	}
	return nil
}

// readSecretVariable sets NAME from the file that NAME_FILE names.
func (n *node) readSecretVariable(variable string) error {
	name, namesFile := strings.CutSuffix(variable, "_FILE")
	if !namesFile || !bitnamiVariable().MatchString(variable) || variable == "KAFKA_TLS_TRUSTSTORE_FILE" || n.env[variable] == "" {
		return nil
	}

	content, err := n.ReadFile(n.env[variable])
	if err != nil {
		return err
	}
	n.env[name], err = secretText(content)
	return err
}

// bitnamiFile finds a file in the directories that Bitnami's image merges, or returns "".
func (n *node) bitnamiFile(name string) string {
	for _, dir := range []string{"/bitnami/kafka/config/", bitnamiConfig} {
		if n.exists(dir + name) {
			return dir + name
		}
	}
	return ""
}

// bitnamiTLS uses the stores that are mounted under Bitnami's names.
func (n *node) bitnamiTLS() error {
	for name := range n.values {
		if file, ok := strings.CutPrefix(n.get(name), bitnamiConfig); ok {
			n.values[name] = cmp.Or(n.bitnamiFile(file), n.values[name])
		}
	}

	secured := n.listenersWith("SSL")
	if !n.bitnami || len(secured) == 0 {
		return nil
	}

	n.setDefault("ssl.client.auth", cmp.Or(n.env["KAFKA_TLS_CLIENT_AUTH"], "required"))
	for _, listener := range secured {
		n.setDefault(ofListener(listener, "ssl.client.auth"), n.env["KAFKA_TLS_"+listener+"_CLIENT_AUTH"])
	}

	kind := strings.ToLower(cmp.Or(n.env["KAFKA_TLS_TYPE"], "JKS"))
	password := n.env["KAFKA_CERTIFICATE_PASSWORD"]
	n.setDefault("ssl.key.password", password)
	if !n.hasAny("ssl.truststore.certificates") {
		n.setDefault("ssl.truststore.location", cmp.Or(n.env["KAFKA_TLS_TRUSTSTORE_FILE"], n.bitnamiFile("certs/kafka.truststore."+kind)))
	}

	// Without a trust store, any certificate of a public CA would pass as a client's.
	if n.bitnamiFile("certs/kafka.keystore."+kind) != "" && !n.hasAny("ssl.truststore.location", "ssl.truststore.certificates") {
		return fmt.Errorf("the listener %s needs %scerts/kafka.truststore.%s", secured[0], bitnamiConfig, kind)
	}
	if kind == "pem" {
		return n.bitnamiPEM()
	}

	n.setDefault("ssl.keystore.location", n.bitnamiFile("certs/kafka.keystore.jks"))
	n.setDefault("ssl.keystore.password", password)
	n.setDefault("ssl.truststore.password", password)
	return nil
}

func (n *node) bitnamiPEM() error {
	if n.hasAny("ssl.keystore.location", "ssl.keystore.key") {
		return nil
	}

	for _, part := range [][2]string{{"ssl.keystore.key", "key"}, {"ssl.keystore.certificate.chain", "pem"}} {
		name := "certs/kafka.keystore." + part[1]
		content, err := n.ReadFile(cmp.Or(n.bitnamiFile(name), bitnamiConfig+name))
		if err != nil {
			return fmt.Errorf("KAFKA_TLS_TYPE is PEM: %w", err)
		}
		if n.values[part[0]], err = secretText(content); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}
