// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
)

// checkAccess finds a cluster that other machines reach, and that clients without a login may change. It tries that from
// here, so it also works with brokers that report no listeners.
func checkAccess(ctx context.Context, c *command.Connection, cl *kgo.Client, addresses []string) []Finding {
	p, err := c.Properties()
	protocol := p["security.protocol"]
	if err != nil || (protocol != "" && protocol != "PLAINTEXT") || !slices.ContainsFunc(addresses, isRemote) {
		return nil
	}
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, cl)
	if err != nil || resp.ErrorCode != 0 || !mayAlter(resp.ClusterAuthorizedOperations) {
		return nil
	}
	return findingsOf(diagnose.OpenListenerCause("the brokers"))
}

// serviceAccess finds the unprotected listeners of services in a page of metrics.
func serviceAccess(page string) []Finding {
	if strings.Contains(page, "kafka_broker_info{") { // checkPermissions asks the brokers.
		return exposedServices(page)
	}
	return append(exposedServices(page), exposedPaths(page)...)
}

func exposedServices(metricsPage string) (list []Finding) {
	series := regexp.MustCompile(`gregor_http_listener_exposed\{lacks="(\w+)",listener="([^"]*)",service="(\w+)"`)
	for _, labels := range series.FindAllStringSubmatch(metricsPage, -1) {
		exposed := activity.ExposedListener{Lacks: labels[1], URL: labels[2], Service: labels[3]}
		list = append(list, findingOf(diagnose.ExposedServiceCause(exposed)))
	}
	return list
}

// isRemote tells whether an advertised address is not only for clients on the same machine.
func isRemote(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && host != "localhost" && !net.ParseIP(host).IsLoopback()
}

// mayAlter tells whether Alter is among the operations, whose bits are numbered as the operations are.
func mayAlter(operations int32) bool {
	const none = -1 << 31 // the broker does not tell
	return operations != none && operations&(1<<kmsg.ACLOperationAlter) != 0
}
