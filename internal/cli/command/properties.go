// SPDX-License-Identifier: Apache-2.0

package command

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/config/jaas"
)

// AddPropertyFlag adds -X, which sets a client property.
func (c *Connection) AddPropertyFlag(f *pflag.FlagSet) {
	f.FuncP("client-property", "X", "client property as `name=value`, which wins over the file or the profile; may be repeated", c.setProperty)
}

// propertySynonyms has the names of kcat and rpk.
var propertySynonyms = map[string]string{
	"metadata.broker.list": "bootstrap.servers", "brokers": "bootstrap.servers", "sasl.mechanisms": "sasl.mechanism",
	"user": "sasl.username", "pass": "sasl.password", "compression.codec": "compression.type",
}

func (c *Connection) setProperty(pair string) error {
	name, value, ok := strings.Cut(pair, "=")
	name = strings.TrimSpace(name)
	if !ok || name == "" {
		return Usagef("expected name=value")
	}

	if c.Overrides == nil {
		c.Overrides = client.Properties{}
	}
	if name == "ssl.ca.location" {
		name = "ssl.truststore.location"
		c.Overrides["ssl.truststore.type"] = "PEM"
	}
	c.Overrides[cmp.Or(propertySynonyms[name], name)] = value
	return nil
}

// Properties returns the client properties of the file or the profile, with those of -X over them.
func (c *Connection) Properties() (client.Properties, error) { return c.PropertiesOver(nil) }

// PropertiesOver is Properties with a service's own settings, which win over the file but not over -X.
func (c *Connection) PropertiesOver(settings map[string]string) (client.Properties, error) {
	if c.File != c.loadedFile {
		loaded, err := client.Load(c.File)
		if err != nil {
			return nil, err
		}
		c.loaded, c.loadedFile = loaded, c.File
	}

	p := client.Properties{}.Merge(c.loaded).Merge(settings).Merge(c.Overrides)
	user, password := c.Overrides["sasl.username"], c.Overrides["sasl.password"]
	switch {
	case user == "" && password == "":
		return p, nil
	case user == "" || password == "":
		return nil, Usagef("-X sasl.username and -X sasl.password need each other")
	case !strings.Contains(strings.ToUpper(p["security.protocol"]), "SASL_"):
		return nil, Usagef("-X sasl.username needs -X security.protocol=SASL_SSL or SASL_PLAINTEXT")
	}

	delete(p, "sasl.username")
	delete(p, "sasl.password")
	SetLogin(p, strings.ToUpper(strings.TrimSpace(cmp.Or(p["sasl.mechanism"], config.ScramSHA512))), user, password)
	return p, nil
}

// SetLogin sets the properties for a login by PLAIN or SCRAM.
func SetLogin(p client.Properties, mechanism, user, password string) {
	module := jaas.ScramModule
	if mechanism == config.Plain {
		module = jaas.PlainModule
	}

	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`, "${", `$\{`).Replace
	p["sasl.mechanism"] = mechanism
	p["sasl.jaas.config"] = module + ` required username="` + quote(user) + `" password="` + quote(password) + `";`
}

// HasFlags reports whether the command line says anything about the connection.
func (c *Connection) HasFlags() bool { return c.Brokers+c.File+c.Profile != "" || len(c.Overrides) > 0 }

// PropertyAsFlag lets a property of -X stand for a flag. If values is not nil, it has the flag's value for each of the property.
func (c *Connection) PropertyAsFlag(cmd *cobra.Command, property, flag string, values map[string]string) error {
	value, given := c.Overrides[property]
	if !given {
		return nil
	}
	if cmd.Flags().Changed(flag) {
		return Usagef("-X %s and --%s cannot be used together", property, flag)
	}

	if values != nil {
		value, given = values[strings.ToLower(value)]
	}
	if !given {
		return Usagef("-X %s: expected %s", property, strings.Join(slices.Sorted(maps.Keys(values)), " or "))
	}

	delete(c.Overrides, property)
	return cmd.Flags().Set(flag, value)
}

// connectionPrefixes begin the names of the properties that client.Properties.Options uses.
var connectionPrefixes = []string{
	"bootstrap.servers", "client.id", "config.providers", "default.api.timeout.ms", "metadata.max.age.ms", "sasl.", "security.", "ssl.",
}

// reportUnusedProperties is only about -X, because a file may serve other clients too.
func (c *Connection) reportUnusedProperties() {
	for _, name := range slices.Sorted(maps.Keys(c.Overrides)) {
		isUsed := slices.ContainsFunc(connectionPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
		if !isUsed && client.IsProperty(name) {
			fmt.Fprintf(c.Env.Err, "-X %s has no effect on this command.\n", name)
		}
	}
}
