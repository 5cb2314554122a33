// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/kafka/java"
)

// check applies Kafka's rules and fills entities.
func (t *configsTool) check(args []string) error {
	o := t.o
	if t.alter.Given == t.describe.Given {
		return o.Usage("Command must include exactly one action: --describe, --alter")
	}
	if err := o.Exclude(t.describe, t.alter, t.add, t.remove); err != nil {
		return err
	}
	given := t.readEntities(args)
	if err := t.checkKinds(given); err != nil {
		return err
	}
	if err := given.checkNames(); err != nil {
		return err
	}
	if err := t.checkAction(given); err != nil {
		return err
	}
	if len(given.names) > len(given.kinds) {
		return java.Failf("More entity names specified than entity types")
	}
	for i, kind := range given.kinds {
		x := entity{kind: kind, hasName: i < len(given.names)}
		if x.hasName {
			x.name = given.names[i]
		}
		t.entities = append(t.entities, x)
	}
	return nil
}

// entityArguments are the entity types and names of a command line. The name "" stands for the default.
type entityArguments struct {
	kinds, names []string
	specific     bool // A flag such as --topic has given them.
}

func (a entityArguments) has(kinds ...string) bool {
	return slices.ContainsFunc(kinds, func(kind string) bool { return slices.Contains(a.kinds, kind) })
}

func (t *configsTool) readEntities(args []string) entityArguments {
	given := entityArguments{kinds: slices.Clone(t.kind.Values)}
	// Names and defaults keep the order in which they were given.
	next := 0
	for _, a := range args {
		switch word, _, _ := strings.Cut(strings.TrimLeft(a, "-"), "="); {
		case !strings.HasPrefix(a, "-"):
		case word == "entity-name" && next < len(t.name.Values):
			given.names = append(given.names, t.name.Values[next])
			next++
		case word == "entity-default":
			given.names = append(given.names, "")
		}
	}
	for _, f := range slices.Concat(t.flags, t.defaults) {
		if f.o.Given {
			given.kinds = append(given.kinds, f.kind)
			given.names = append(given.names, f.o.Value()) // The flags for defaults have no value.
			given.specific = true
		}
	}
	return given
}

func (t *configsTool) checkKinds(given entityArguments) error {
	kinds := given.kinds
	seen := map[string]bool{}
	for _, k := range kinds {
		if seen[k] {
			return java.Failf("Duplicate entity type(s) specified: %s", k)
		}
		seen[k] = true
	}
	if !t.server.Given && !t.controller.Given {
		return java.Failf("Either --bootstrap-server or --bootstrap-controller must be specified.")
	}
	for _, k := range kinds {
		if !slices.Contains(configKinds, k) {
			return java.Failf("Invalid entity type %s, the entity type must be one of %s with a --bootstrap-server or --bootstrap-controller argument", k, strings.Join(configKinds, ", "))
		}
	}
	if len(kinds) == 0 {
		return java.Failf("At least one entity type must be specified")
	}
	if len(kinds) > 1 && (len(kinds) != 2 || !seen["users"] || !seen["clients"]) {
		return java.Failf("Only 'users' and 'clients' entity types may be specified together")
	}
	if given.specific && (t.name.Given || t.kind.Given || t.byDefault.Given) {
		return java.Failf("--entity-{type,name,default} should not be used in conjunction with specific entity flags")
	}
	if t.server.Given && t.controller.Given {
		return java.Failf("Only one of --bootstrap-server or --bootstrap-controller can be specified")
	}
	return nil
}

func (a entityArguments) checkNames() error {
	for _, n := range a.names {
		if n == "" {
			continue
		}
		if a.has("brokers", "broker-loggers") {
			if _, err := strconv.ParseInt(n, 10, 32); err != nil {
				return java.Failf("The entity name for %s must be a valid integer broker id, but it is: %s", a.kinds[0], n)
			}
		}
		if a.has("ips") {
			if _, err := net.LookupHost(n); err != nil {
				return java.Failf("The entity name for %s must be a valid IP or resolvable host, but it is: %s", a.kinds[0], n)
			}
		}
	}
	return nil
}

// checkAction checks that --describe or --alter has the names and the settings that it needs.
func (t *configsTool) checkAction(given entityArguments) error {
	kinds := strings.Join(given.kinds, ",")
	hasName := slices.ContainsFunc(given.names, func(n string) bool { return n != "" })
	allowsDefault := given.has("users", "clients", "ips", "brokers")
	if t.describe.Given {
		if !allowsDefault && t.byDefault.Given {
			return java.Failf("--entity-default must not be specified with --describe of %s", kinds)
		}
		if given.has("broker-loggers") && !hasName {
			return java.Failf("An entity name must be specified with --describe of %s", kinds)
		}
	}
	if t.alter.Given {
		switch {
		case allowsDefault && len(given.names) == 0:
			return java.Failf("An entity-name or default entity must be specified with --alter of users, clients, brokers or ips")
		case !allowsDefault && !hasName:
			return java.Failf("An entity name must be specified with --alter of %s", kinds)
		case t.add.Given && t.addFile.Given:
			return java.Failf("Only one of --add-config or --add-config-file must be specified")
		case !t.add.Given && !t.addFile.Given && !t.remove.Given:
			return java.Failf("At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter")
		}
	}
	return nil
}
