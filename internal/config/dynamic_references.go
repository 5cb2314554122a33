// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"strings"
)

var errQuotesProvider = errors.New("the settings are invalid, and the reason is withheld because it may quote a value of a " +
	"config provider; check what the references in them resolve to on the broker")

// ValidateBrokerForClient is ValidateBroker with an error that a client may see. Who may change settings may not therefore
// read the broker's files and environment, and any check may quote a part of a value that a provider has returned. So an error is
// passed on only if it also occurs with other values in their place.
func (s *Settings) ValidateBrokerForClient(values map[string]string, own bool) error {
	resolves := false
	err := s.withProvided(func(value string) string {
		resolves = true
		return value
	}).ValidateBroker(values, own)
	if err == nil || !resolves {
		return err
	}

	without := s.withProvided(func(string) string { return "withheld" }).ValidateBroker(values, own)
	// Style exception: the text is what reaches the client.
	if without != nil && strings.Contains(without.Error(), err.Error()) {
		return err
	}
	return invalid([]error{errQuotesProvider})
}

// withProvided returns a copy whose providers pass their values through replace.
func (s *Settings) withProvided(replace func(value string) string) *Settings {
	next := *s
	next.providers = make(map[string]provider, len(s.providers))
	for name, provide := range s.providers {
		next.providers[name] = func(path, key string) (string, error) {
			value, err := provide(path, key)
			if err != nil {
				return "", err
			}
			return replace(value), nil
		}
	}
	return &next
}
