// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/javahash"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

// groupTypes are the types of groups, in lower case, as Kafka prints them.
var groupTypes = map[string]string{"classic": "Classic", "consumer": "Consumer", "share": "Share", "streams": "Streams"}

func runGroups(ctx context.Context, e *Env, args []string) error {
	o := java.NewOptions("Lists groups of all types.")
	server := o.Text("bootstrap-server", "server to connect to", "REQUIRED: host:port of a broker, or several with commas between.")
	config := o.Text("command-config", "command config property file", "File of client properties.")
	list := o.Flag("list", "List the groups.")
	kind := o.Text("group-type", "type", "Only groups of this type: classic, consumer, share or streams.")
	protocol := o.Text("protocol", "protocol", "Only groups of this protocol type.")
	consumer := o.Flag("consumer", "Only groups of consumers, whatever their type.")
	share := o.Flag("share", "Only share groups.")
	streams := o.Flag("streams", "Only streams groups.")

	if err := o.Start(e.Out, args); err != nil {
		return err
	}
	if err := o.Require(server); err != nil {
		return err
	}
	if !list.Given {
		return o.Usage("Command must include exactly one action: --list.")
	}
	if _, known := groupTypes[strings.ToLower(kind.Value())]; kind.Given && !known {
		return java.Failf("--group-type must be a valid group type.")
	}

	filters := []*java.Option{consumer, share, streams}
	for i, f := range filters {
		others := append(slices.Delete(slices.Clone(filters), i, i+1), kind, protocol)
		if err := o.Exclude(f, others...); err != nil {
			return err
		}
	}
	if err := o.CheckRepeats(); err != nil {
		return java.Failf("%s", err)
	}

	conf, err := loadProperties(config.Value())
	if err != nil {
		return err
	}
	conf["bootstrap.servers"] = server.Value()
	_, cl, err := connectWith(e, conf)
	if err != nil {
		e.println("Error while executing groups command : " + noAdminClient)
		return err
	}
	defer cl.Close()

	groups, err := listGroups(ctx, cl, nil, nil, func(g listedGroup) bool {
		typed := func(name string) bool { return strings.EqualFold(g.GroupType, name) }
		switch {
		case kind.Given:
			return typed(kind.Value()) && (!protocol.Given || g.ProtocolType == protocol.Value())
		case protocol.Given:
			return g.ProtocolType == protocol.Value()
		case consumer.Given:
			return g.ProtocolType == "consumer" || g.ProtocolType == "" || typed("consumer")
		case share.Given:
			return typed("share")
		case streams.Given:
			return typed("streams")
		}
		return true
	})
	if err != nil {
		e.println("Error while executing groups command : " + err.Error())
		return &java.Exit{Status: 1}
	}

	width := 20
	for _, g := range groups {
		width = max(width, len(g.Group), len(g.ProtocolType))
	}
	e.printf("%-*s %-*s %-*s\n", width, "GROUP", width, "TYPE", width, "PROTOCOL")
	for _, g := range groups {
		e.printf("%-*s %-*s %-*s \n", width, g.Group, width, groupTypes[strings.ToLower(g.GroupType)], width, g.ProtocolType)
	}
	return nil
}

// anyGroup as the filter of listGroups keeps all groups.
func anyGroup(listedGroup) bool { return true }

// listGroups asks all brokers for their groups, and gives those to keep in the
// order Java's map has.
func listGroups(ctx context.Context, cl *kgo.Client, states, kinds []string, keep func(listedGroup) bool) ([]listedGroup, error) {
	groups, err := admin.ListGroups(ctx, cl, states, kinds)
	if err != nil {
		return nil, client.RequestError(err, "listGroups")
	}
	groups = slices.DeleteFunc(groups, func(g listedGroup) bool { return !keep(g) })
	return javahash.Order(groups, 16, func(g listedGroup) int32 { return javahash.String(g.Group) }), nil
}
