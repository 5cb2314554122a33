// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/diagnose"
)

const secureAdvice = "turn on authentication and access control (docs/guide/security.md), unless you trust everybody on the network"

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
	return []Finding{{Check: accessCheck, State: stateWarning, Found: "everybody who reaches the brokers may read and change everything, without authentication",
		Do: secureAdvice, Kind: diagnose.ListenerOpen}}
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
		lacks, listener, service := labels[1], labels[2], labels[3]
		f := Finding{Check: service, State: stateWarning, Found: fmt.Sprintf("everybody who reaches %s may use it, without authentication", listener),
			Do: "set its listeners to 127.0.0.1, or turn on authentication (docs/guide/services.md)"}
		if lacks == "tls" {
			f.Found = fmt.Sprintf("passwords and tokens reach %s unencrypted", listener)
			f.Do = "use https in its listeners (docs/guide/services.md)"
		} else if service == "connect" {
			f.Found += ", and so read and write files as its process"
		}
		if service == "metrics" {
			f.Do = "set gregor.http.password, and use https in gregor.http.listener (docs/guide/security.md)"
		}
		list = append(list, f)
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
