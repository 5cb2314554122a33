// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
)

const permissionsCheck = "file permissions"

var errNoPermissions = errors.New("its release does not check them")

// checkPermissions asks each broker which of its stores and key files all users of its machine can read.
func (d *doctor) checkPermissions(ctx context.Context, c *command.Connection, cl *kgo.Client) []Finding {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	answers := map[int32]activity.Permissions{}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, b := range d.meta.Brokers {
		asking.Go(func() {
			p, err := askPermissions(ctx, cl.Broker(int(b.NodeID)))
			if err != nil {
				p = activity.Permissions{Secured: errors.Is(err, kerr.ClusterAuthorizationFailed), Unknown: client.ErrorText(err)}
			}

			mu.Lock()
			defer mu.Unlock()
			answers[b.NodeID] = p
		})
	}
	asking.Wait()

	p, _ := c.Properties() // The client was made from them.
	hasKey := p["ssl.keystore.location"] != "" || p["ssl.keystore.key"] != ""
	return permissionFindings(answers, hasKey || strings.HasPrefix(strings.ToUpper(p["security.protocol"]), "SASL_"))
}

func askPermissions(ctx context.Context, broker kmsg.Requestor) (activity.Permissions, error) {
	resp, err := brokercall.Details.Send(ctx, broker, activity.DetailsRequest{Permissions: true})
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return activity.Permissions{}, err
	}

	details, err := brokercall.Details.Response(&resp.UnknownTags)
	if err != nil || details.Permissions == nil {
		return activity.Permissions{}, errNoPermissions
	}
	return *details.Permissions, nil
}

// permissionFindings has none for a cluster without a sign of security: anybody reads its records through the brokers.
func permissionFindings(answers map[int32]activity.Permissions, loggedIn bool) (list []Finding) {
	isSecured := loggedIn
	unknown := map[string][]int32{} // by reason
	var closed []int32
	for _, id := range slices.Sorted(maps.Keys(answers)) {
		p := answers[id]
		isSecured = isSecured || p.Secured
		for _, path := range p.Open {
			f := openPathFinding(fmt.Sprint("broker ", id), path)
			f.Nodes = []int32{id}
			list = append(list, f)
		}

		if p.Unknown != "" {
			unknown[p.Unknown] = append(unknown[p.Unknown], id)
		} else if p.Secured {
			closed = append(closed, id)
		}
	}
	if !isSecured {
		return nil
	}

	for _, reason := range slices.Sorted(maps.Keys(unknown)) {
		list = append(list, unknownFinding(permissionsCheck, namedBrokers(unknown[reason])+": "+reason))
	}
	if len(list) > 0 || len(closed) == 0 {
		return list
	}
	return []Finding{{
		Check: permissionsCheck, State: stateOK, Found: "no store or key file of " + namedBrokers(closed) + " is open to all users",
	}}
}

func namedBrokers(ids []int32) string {
	if len(ids) == 1 {
		return fmt.Sprint("broker ", ids[0])
	}
	return "brokers " + strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ", ")
}

func openPathFinding(node, path string) Finding {
	return named(permissionsCheck, diagnose.ExposedFilesCause(node, path))[0]
}

// exposedPaths finds the same in the metrics of a node that takes no requests from clients, such as a controller.
func exposedPaths(metricsPage string) (list []Finding) {
	series := regexp.MustCompile(`(?m)^gregor_path_exposed\{path=(".*")\} 1`)
	for _, labels := range series.FindAllStringSubmatch(metricsPage, -1) {
		path, err := strconv.Unquote(labels[1])
		if err != nil {
			path = labels[1]
		}
		list = append(list, openPathFinding("the server", path))
	}
	return list
}
