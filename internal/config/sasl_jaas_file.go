// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/config/jaasfile"
)

// viewWithJAASFile returns the typed view. If the settings for SASL are incomplete, it first adds the logins of the JAAS
// file that KAFKA_OPTS names.
//
// Differs from Kafka: a node that can start without the file does not read it. The variable is often set for other programs,
// and must not change who can log in at such a node.
func (s *Settings) viewWithJAASFile(environ []string) (*Broker, error) {
	jvmOptions := ""
	for _, line := range environ {
		if value, found := strings.CutPrefix(line, "KAFKA_OPTS="); found {
			jvmOptions = value
		}
	}
	b, incomplete := s.view()
	if incomplete == nil || jaasfile.Path(jvmOptions) == "" || s.security(b) == nil {
		return b, incomplete
	}

	s.jaasFile = jaasfile.Path(jvmOptions)
	if err := s.addLogins(b, jvmOptions); err != nil {
		return nil, errors.Join(incomplete, fmt.Errorf("read the JAAS file %s, which KAFKA_OPTS names: %w", s.jaasFile, err))
	}
	return s.view()
}

// addLogins adds the logins of the mechanisms that are in use. As in Kafka, a property wins over the file.
func (s *Settings) addLogins(b *Broker, jvmOptions string) error {
	data, err := readAllowed(s.jaasFile, "")
	if err != nil {
		return err
	}
	file, err := jaasfile.Parse(data, jvmOptions)
	if err != nil {
		return err
	}

	for listener, protocol := range b.protocols {
		if !strings.HasPrefix(protocol, "SASL_") {
			continue
		}
		offered, _ := s.sasl(listener) // The next view reports an error that remains.
		ofNodes, _ := b.NodeMechanism(listener)
		for _, mechanism := range slices.Concat(offered.Mechanisms, []string{ofNodes}) {
			name, login := LoginProperty(listener, mechanism), file.ListenerLogin(listener, mechanism)
			if login != "" && !s.set(name) {
				s.layers[FromEnvironment][name] = entry{value: login, where: s.jaasFile}
			}
		}
	}
	return nil
}
