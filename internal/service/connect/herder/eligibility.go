// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/connect"
	"gregor/internal/service/connect/plan"
)

// checkEligible returns why this worker would harm its group. memberID is empty before it joins.
//
// Differs from Kafka, whose workers always join and then fail the connectors that they cannot load.
func (h *Herder) checkEligible(ctx context.Context, memberID string) error {
	g := h.describeGroup(ctx)
	if err := h.harmTo(g, memberID); err != nil {
		return err
	}
	return h.older.check(ctx, g)
}

func (h *Herder) harmTo(g kmsg.DescribeGroupsResponseGroup, memberID string) error {
	missing := h.missingPlugin()
	for _, m := range g.Members {
		switch {
		case g.ProtocolType != plan.ProtocolType:
			return fmt.Errorf("group %s is a %s group; choose another group.id", g.Group, g.ProtocolType)
		case g.Protocol == "default":
			return fmt.Errorf("group %s uses the eager protocol; set connect.protocol=sessioned on its workers", g.Group)
		case m.ClientID == clientIDPrefix+h.WorkerID && (memberID == "" || m.MemberID < memberID):
			return fmt.Errorf("another member of group %s advertises %s too. After a crash this ends with its session; "+
				"workers on different machines need their own addresses in listeners or rest.advertised.host.name", g.Group, h.WorkerID)
		case missing != "" && !strings.HasPrefix(m.ClientID, clientIDPrefix):
			return fmt.Errorf("%s, which this worker does not have, and Java workers are in group %s", missing, g.Group)
		}
	}
	return nil
}

// describeGroup returns an empty group after an error, which the attempt to join reports better.
func (h *Herder) describeGroup(ctx context.Context) kmsg.DescribeGroupsResponseGroup {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{h.Settings.String("group.id")}
	if resp, err := req.RequestWith(ctx, h.client); err == nil && len(resp.Groups) == 1 {
		return resp.Groups[0]
	}
	return kmsg.DescribeGroupsResponseGroup{}
}

// missingPlugin describes the first class that a connector needs and the worker lacks.
func (h *Herder) missingPlugin() string {
	s := h.configs.Load()
	for _, name := range s.Names() {
		for _, class := range pluginClasses(s.Connectors[name].Config) {
			if _, ok := h.Runtime.Find(class); !ok && class != "" && !strings.Contains(class, "${") {
				return fmt.Sprintf("connector %s needs the class %s", name, class)
			}
		}
	}
	return ""
}

func pluginClasses(c connect.Config) []string {
	classes := []string{c.String("connector.class"), c.String("key.converter"), c.String("value.converter"), c.String("header.converter")}
	for _, kind := range []string{"transforms", "predicates"} {
		for _, alias := range c.List(kind) {
			classes = append(classes, c.String(kind+"."+alias+".type"))
		}
	}
	return classes
}
