// SPDX-License-Identifier: Apache-2.0

// Package container turns the environment variables of a container into a
// server.properties, as the image apache/kafka does: a compose file that was
// written for that image configures Gregor too.
//
// It decides and does not act: the command `gregor container` reads and writes
// the files.
package container

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// DefaultClusterID is the cluster's id when CLUSTER_ID is not set, the same as
// in apache/kafka.
const DefaultClusterID = "5L6g3nShT-eMCtK--X86sw"

// SecretsDir is where key stores and the files with their passwords are mounted.
const SecretsDir = "/etc/kafka/secrets"

// Settings is what the environment asks for.
type Settings struct {
	ClusterID string
	// Lines are key=value lines for server.properties, sorted.
	Lines []string
	// Ignored are the variables that are set and only concern a JVM, sorted.
	Ignored []string
}

// notProperties are the variables with Kafka's prefix that apache/kafka keeps
// out of server.properties.
var notProperties = []string{
	"KAFKA_VERSION", "KAFKA_HEAP_OPTS", "KAFKA_LOG4J_OPTS", "KAFKA_OPTS", "KAFKA_JMX_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS",
	"KAFKA_GC_LOG_OPTS", "KAFKA_LOG4J_ROOT_LOGLEVEL", "KAFKA_LOG4J_LOGGERS", "KAFKA_TOOLS_LOG4J_LOGLEVEL", "KAFKA_JMX_HOSTNAME",
	// Differs from Kafka: there it becomes the unknown property jmx.port.
	"KAFKA_JMX_PORT",
}

// silent are those of notProperties that have an effect here, or that every
// image of Kafka sets.
var silent = []string{"KAFKA_VERSION", "KAFKA_LOG4J_ROOT_LOGLEVEL"}

// Read reads environment variables, given as NAME=value; later ones win. It
// calls readFile for the files that hold passwords of key stores.
func Read(environ []string, readFile func(path string) ([]byte, error)) (Settings, error) {
	env := map[string]string{}
	for _, line := range environ {
		name, value, _ := strings.Cut(line, "=")
		env[name] = value
	}
	s := Settings{ClusterID: env["CLUSTER_ID"]}
	if s.ClusterID == "" {
		s.ClusterID = DefaultClusterID
	}
	if !clusterID.MatchString(s.ClusterID) {
		return s, fmt.Errorf("CLUSTER_ID=%q is no id of a cluster; gregor kafka-storage random-uuid makes one", s.ClusterID)
	}
	if err := listeners(env); err != nil {
		return s, err
	}
	if err := keyStores(env, readFile); err != nil {
		return s, err
	}
	for name, value := range env {
		switch {
		case !strings.HasPrefix(name, "KAFKA_"):
		case !slices.Contains(notProperties, name):
			s.Lines = append(s.Lines, property(name)+"="+closed(value))
		case value != "" && !slices.Contains(silent, name):
			s.Ignored = append(s.Ignored, name)
		}
	}
	if level := logLevel(env["KAFKA_LOG4J_ROOT_LOGLEVEL"]); level != "" && env["KAFKA_GREGOR_LOG_LEVEL"] == "" {
		s.Lines = append(s.Lines, "gregor.log.level="+level)
	}
	slices.Sort(s.Lines)
	slices.Sort(s.Ignored)
	return s, nil
}

// property is the name of the property that a variable sets: _ is a dot, __ an
// underscore, ___ a dash.
func property(variable string) string {
	name := strings.ToLower(strings.TrimPrefix(variable, "KAFKA_"))
	name = strings.ReplaceAll(name, "_", ".")
	name = strings.ReplaceAll(name, "...", "-")
	return strings.ReplaceAll(name, "..", "_")
}

// closed doubles a single backslash at the end of a value.
//
// Differs from Kafka: there it joins the next property to the value.
func closed(value string) string {
	if (len(value)-len(strings.TrimRight(value, `\`)))%2 == 1 {
		return value + `\`
	}
	return value
}

// clusterID is what meta.properties keeps as it is.
//
// Differs from Kafka: there any text will do, line ends too.
var clusterID = regexp.MustCompile(`^[!-\[\]-~]([ -\[\]-~]*[!-\[\]-~])?$`)

var advertisedHost = regexp.MustCompile(`://(\[[^]]*\]|[^:]*):`)

// listeners derives KAFKA_LISTENERS from KAFKA_ADVERTISED_LISTENERS where only
// that is set: the same ports on all addresses.
func listeners(env map[string]string) error {
	advertised := env["KAFKA_ADVERTISED_LISTENERS"]
	if env["KAFKA_PROCESS_ROLES"] == "controller" {
		if advertised != "" {
			return errors.New("KAFKA_ADVERTISED_LISTENERS is not supported on a node with KAFKA_PROCESS_ROLES=controller")
		}
		delete(env, "KAFKA_ADVERTISED_LISTENERS")
		return nil
	}
	if env["KAFKA_LISTENERS"] == "" && advertised != "" {
		env["KAFKA_LISTENERS"] = advertisedHost.ReplaceAllStringFunc(advertised, func(host string) string {
			if strings.HasPrefix(host, "://[") { // Differs from Kafka: there it is damaged
				return "://[::]:"
			}
			return "://0.0.0.0:"
		})
	}
	return nil
}

// keyStores sets the properties of key store and trust store from the names of
// files in SecretsDir, where a listener that uses TLS is advertised.
func keyStores(env map[string]string, readFile func(path string) ([]byte, error)) error {
	if !strings.Contains(env["KAFKA_ADVERTISED_LISTENERS"], "SSL://") {
		return nil
	}
	file := func(variable string) (path string, content []byte, err error) {
		if env[variable] == "" {
			return "", nil, fmt.Errorf("%s is not set; a listener with SSL needs it", variable)
		}
		path = SecretsDir + "/" + env[variable]
		if content, err = readFile(path); err != nil {
			err = fmt.Errorf("%s: %w", variable, err)
		}
		return path, content, err
	}
	type source struct {
		variable, property string
		password           bool
	}
	sources := []source{
		{"KAFKA_SSL_KEYSTORE_FILENAME", "KAFKA_SSL_KEYSTORE_LOCATION", false},
		{"KAFKA_SSL_KEY_CREDENTIALS", "KAFKA_SSL_KEY_PASSWORD", true},
		{"KAFKA_SSL_KEYSTORE_CREDENTIALS", "KAFKA_SSL_KEYSTORE_PASSWORD", true},
	}
	if auth := env["KAFKA_SSL_CLIENT_AUTH"]; strings.Contains(auth, "required") || strings.Contains(auth, "requested") {
		sources = append(sources,
			source{"KAFKA_SSL_TRUSTSTORE_FILENAME", "KAFKA_SSL_TRUSTSTORE_LOCATION", false},
			source{"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "KAFKA_SSL_TRUSTSTORE_PASSWORD", true})
	}
	for _, s := range sources {
		path, content, err := file(s.variable)
		if err != nil {
			return err
		}
		env[s.property] = path
		if s.password {
			env[s.property] = strings.TrimRight(string(content), "\n") // as $(cat FILE) has it
		}
	}
	return nil
}

// logLevel is the value of gregor.log.level for a level of Log4j, "" for none.
func logLevel(log4j string) string {
	switch strings.ToUpper(strings.TrimSpace(log4j)) {
	case "ALL", "TRACE", "DEBUG":
		return "debug"
	case "INFO":
		return "info"
	case "WARN":
		return "warn"
	case "ERROR", "FATAL", "OFF":
		return "error"
	}
	return ""
}

// ServerProperties is the server.properties that a node starts with: the file
// that was mounted, if any, with the lines of the environment behind it, or the
// defaults where both say nothing.
func ServerProperties(mounted, defaults []byte, lines []string) []byte {
	out := slices.Clone(mounted)
	for _, line := range lines {
		out = append(out, "\n"+line...)
	}
	if len(bytes.TrimSpace(out)) == 0 {
		return defaults
	}
	return out
}
