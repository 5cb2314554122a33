// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"fmt"
	"strings"
	"time"

	"gregor/connect"
	"gregor/internal/service/connect/behaviour"
)

// commonDefaults is connect.Plugin.Defaults for the settings that every connector has.
func commonDefaults(c connect.Config) connect.Config {
	if c.Behaviour() == connect.Behaviour02 {
		return connect.Config{restartAtBadRecord: "true"}
	}
	return nil
}

// Disregarded returns the properties that a connector and its converters run without, because of its version of behaviour.
func (rt *Runtime) Disregarded(properties connect.Config) behaviour.Disregarded {
	c, _ := rt.configure(properties) // Other faults of the configuration do not change the answer.
	return c.disregarded()
}

func (c *configured) disregarded() (all behaviour.Disregarded) {
	all.Include("", c.without)
	for _, name := range []string{"key.converter", "value.converter", "header.converter"} {
		class, settings := c.rt.converterConfig(c.config, name)
		p, _, _ := c.rt.plugin(class)
		_, without := behaviour.Adapt(p, settings)
		all.Include(name+".", without)
	}
	return all
}

// evidenceTimeout bounds the reading of a connector's offsets before its start.
const evidenceTimeout = 30 * time.Second

// BehaviourOfFile returns the version of behaviour of a connector that comes from a file. One that only 0.2 accepts, and that
// has offsets, was run by 0.2. Offsets alone prove nothing, because both releases wrote them alike.
func (rt *Runtime) BehaviourOfFile(ctx context.Context, properties connect.Config) (connect.Behaviour, error) {
	former := properties.WithBehaviour(connect.Behaviour02)
	if properties.Has(connect.BehaviourProperty) || rt.accepts(properties) || !rt.accepts(former) {
		return properties.Behaviour(), nil
	}

	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	name := properties.String("name")
	positions, err := rt.Offsets(ctx, name, former)
	if err != nil {
		return connect.Unversioned, fmt.Errorf("only release 0.2 accepts this configuration, and whether it ran there is unknown: %w", err)
	}
	if len(positions) == 0 {
		return connect.Unversioned, nil
	}

	rt.options.Log.Warn("the connector runs as in release 0.2, because it has offsets and later releases refuse its configuration",
		"connector", name)
	return connect.Behaviour02, nil
}

func (rt *Runtime) accepts(properties connect.Config) bool {
	v, err := rt.Validate(properties)
	return err == nil && len(v.Errors()) == 0
}

// warnOfAmbiguity names what depends on a version of behaviour that is not known.
func (a *attempt) warnOfAmbiguity() {
	if a.config.Behaviour() != connect.Unversioned {
		return
	}

	reshaping := a.rt.Disregarded(a.raw.WithBehaviour(connect.Behaviour02)).Reshaping
	if subjects := append(behaviour.Ambiguities(a.plugin, a.config), reshaping...); len(subjects) > 0 {
		a.log.Warn("it is unknown which release the connector was made for; it follows its earlier files and tables, and otherwise 0.3, "+
			"unless you set "+connect.BehaviourProperty, "releases_differ_in", strings.Join(subjects, "; "))
	}
}
