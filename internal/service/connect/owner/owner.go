// SPDX-License-Identifier: Apache-2.0

// Package owner keeps, in the configuration of a connector, the user as whom it acts. A connector without an owner acts
// as its worker. See docs/architecture/connect-rights.md.
package owner

import (
	"encoding/json"
	"errors"
	"maps"
	"strings"
)

// Property has the Owner as JSON. Only a worker sets it, and the REST API does not show it.
const Property = "gregor.owner"

// PasswordProperty has the owner's password, with which a standalone worker acts as that user. Nobody is shown it, since
// others who may change the connector need not have all the owner's rights.
const PasswordProperty = "gregor.owner.password"

// HiddenPassword is what is shown of PasswordProperty.
const HiddenPassword = "[hidden]"

// Owner is a user as that user was logged in when saving a connector. The zero value is nobody.
type Owner struct {
	Principal string   `json:"principal"`
	Host      string   `json:"host"`
	Groups    []string `json:"groups,omitempty"`
	// User is the name of a login by password. The connector stops when that user is deleted.
	User string `json:"user,omitempty"`
}

// Has reports whether a configuration has an owner, even an unreadable one.
func Has(config map[string]string) bool {
	_, ok := config[Property]
	return ok
}

// Of returns the owner of a configuration that has one.
func Of(config map[string]string) (Owner, error) {
	var o Owner
	if json.Unmarshal([]byte(config[Property]), &o) != nil || o.Principal == "" {
		return Owner{}, errors.New("the property " + Property + " does not name a user")
	}
	return o, nil
}

// Assign returns config as o saves it. If o is nobody, the owner of the stored configuration stays: otherwise an
// administrator who changes one property would give the worker's rights to all that the owner has written.
func (o Owner) Assign(config, stored map[string]string) map[string]string {
	if o.Principal == "" {
		return Inherit(config, stored)
	}
	text, _ := json.Marshal(o) // Strings cannot fail.
	return with(config, Property, string(text))
}

// Inherit returns config with the owner of another configuration, if that has one.
func Inherit(config, from map[string]string) map[string]string {
	if !Has(from) {
		return config
	}
	return with(config, Property, from[Property])
}

// Strip returns a copy without the owner.
func Strip(config map[string]string) map[string]string {
	stripped := maps.Clone(config)
	delete(stripped, Property)
	return stripped
}

func with(config map[string]string, name, value string) map[string]string {
	changed := map[string]string{}
	maps.Copy(changed, config)
	changed[name] = value
	return changed
}

// sealPrefix makes a class unknown to Java's workers. They know no owners, and would run
// the connector with their own rights.
const sealPrefix = "owned:"

// Seal returns a configuration as it is stored and sent to other workers. One that is sealed stays as it is.
func Seal(config map[string]string) map[string]string { return withClassPrefix(config, sealPrefix) }

// Unseal undoes Seal.
func Unseal(config map[string]string) map[string]string { return withClassPrefix(config, "") }

func withClassPrefix(config map[string]string, prefix string) map[string]string {
	if !Has(config) {
		return config
	}
	for _, name := range []string{"connector.class", "task.class"} {
		if class, ok := config[name]; ok {
			config = with(config, name, prefix+strings.TrimPrefix(class, sealPrefix))
		}
	}
	return config
}
