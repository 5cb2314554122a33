// SPDX-License-Identifier: Apache-2.0

// Package pod has what the Helm chart cannot express in a template: the settings in which the pods of a StatefulSet
// differ, their zones, and the comparison of a release with the installed one.
package pod

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/base/lazyregexp"
)

// Node is a broker of a StatefulSet.
type Node struct {
	ID int
	// Voters is the number of nodes, from id 0 on, that are controllers too.
	Voters int
	// Listeners and Advertised are those of a voter, with placeholders for the id.
	Listeners, Advertised []string
}

// Variables returns the node's own settings as variables of the image.
func (n Node) Variables() ([]string, error) {
	if n.ID < 0 || len(n.Listeners) == 0 || len(n.Advertised) == 0 {
		return nil, errors.New("a pod needs --id, --listeners and --advertised")
	}

	advertised := n.own(n.Advertised)
	if strings.ContainsAny(advertised, "{}") {
		return nil, fmt.Errorf("%s: the only placeholders are {id} and a sum such as {30000+id}", advertised)
	}

	roles := "broker"
	if n.votes() {
		roles = "broker,controller"
	}
	return []string{
		"KAFKA_NODE_ID=" + strconv.Itoa(n.ID), "KAFKA_PROCESS_ROLES=" + roles,
		"KAFKA_LISTENERS=" + n.own(n.Listeners), "KAFKA_ADVERTISED_LISTENERS=" + advertised,
	}, nil
}

func (n Node) votes() bool { return n.ID < n.Voters }

var placeholder = lazyregexp.New(`\{(?:(\d{1,5})\+)?id\}`)

// own returns those of the listeners that this node has, with its id filled in.
func (n Node) own(listeners []string) string {
	var kept []string
	for _, l := range listeners {
		if n.votes() || !strings.HasPrefix(l, "CONTROLLER://") {
			kept = append(kept, l)
		}
	}
	return placeholder().ReplaceAllStringFunc(strings.Join(kept, ","), func(match string) string {
		base, _ := strconv.Atoi(placeholder().FindStringSubmatch(match)[1]) // Without digits it is 0.
		return strconv.Itoa(base + n.ID)
	})
}
