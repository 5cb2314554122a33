// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/acl"
	"gregor/internal/service"
	"gregor/internal/service/connect/owner"
	"gregor/internal/service/httpd"
)

// grant is what the sender of a request may do with one operation. A right on the cluster covers all connectors.
// Rights to single connectors count only where they are known, and where a connector can act as its owner.
type grant struct {
	who       service.Identity
	operation acl.Operation
	onCluster bool
	byName    bool
	rights    *acl.Rights // if byName
	notByName error       // why rights to single connectors do not count here
}

func (a *API) grantOf(ctx context.Context, operation acl.Operation) (g grant, err error) {
	g = grant{who: service.IdentityOf(ctx), operation: operation}
	if g.onCluster, err = a.Env.May(ctx, g.who, acl.Cluster, operation, acl.ClusterName); err != nil {
		return grant{}, httpd.Errorf(http.StatusServiceUnavailable, "The permissions cannot be checked: %v", err)
	}
	if g.onCluster || g.who.Principal == "" {
		return g, nil
	}
	if a.Env.Node == nil && !a.Env.LoginRequired() {
		g.notByName = errors.New("a standalone worker can act as a user only if it authenticates at the brokers with SASL")
		return g, nil
	}
	g.rights, err = a.Env.Rights(ctx, g.who)
	if err != nil && !errors.Is(err, service.ErrNoRights) {
		return grant{}, httpd.Errorf(http.StatusServiceUnavailable, "The permissions cannot be checked: %v", err)
	}
	g.byName, g.notByName = err == nil, err
	return g, nil
}

func (g grant) covers(connector string) bool {
	return g.onCluster || (g.byName && g.rights.May(acl.User, g.operation, acl.ConnectorPrefix+connector))
}

// require refuses a request about a connector that the grant does not cover.
func (g grant) require(connector string) error {
	switch {
	case g.covers(connector):
		return nil
	case g.byName:
		return httpd.Errorf(http.StatusForbidden, "%v, or on the connector %.200s", g.refusal(), connector)
	}
	return g.refusal()
}

func (g grant) refusal() error {
	err := httpd.Errorf(http.StatusForbidden, "%s needs %v on CLUSTER %s", g.who.Principal, kmsg.ACLOperation(g.operation), acl.ClusterName)
	if g.notByName != nil {
		err.Message += ". Permissions on single connectors do not count here: " + g.notByName.Error()
	}
	return err
}

// authorize refuses a request as far as its route tells. A handler whose route names no connector checks those in
// the body, and leaves others out of its response.
func (g grant) authorize(r *http.Request) error {
	switch {
	case g.onCluster:
		return nil
	case isInternal(r) || strings.HasPrefix(r.Pattern, "/admin/"):
		return g.refusal()
	case r.PathValue("name") != "":
		return g.require(r.PathValue("name"))
	case g.byName && g.rights.MaySomeConnector(g.operation):
		return nil
	}
	return g.refusal()
}

// covered returns those of the connectors that the grant covers.
func (g grant) covered(connectors []string) []string {
	return slices.DeleteFunc(append([]string{}, connectors...), func(name string) bool { return !g.covers(name) })
}

// owner returns as whom a connector that is saved under this grant acts. It is nobody for an administrator, who could
// take all rights anyway by changing the ACLs.
func (g grant) owner() owner.Owner {
	if g.onCluster {
		return owner.Owner{}
	}
	return owner.Owner{Principal: g.who.Principal, Host: g.who.Host, Groups: g.who.Groups, User: g.who.User}
}

// attemptOf returns what the audit log records of a request, as far as its route tells.
func attemptOf(r *http.Request, operation acl.Operation) *acl.Attempt {
	a := &acl.Attempt{
		Request: r.Method + " " + strings.TrimSuffix(r.Pattern, "/{$}"), Operation: operation,
		ResourceType: "connector", Resource: r.PathValue("name"),
	}
	if a.Resource == "" {
		a.ResourceType, a.Resource = acl.Cluster.String(), acl.ClusterName
		a.Detail = r.PathValue("logger")
	}
	return a
}

// noteSettings tells the audit log the names of the settings that a request saves or removes.
func (r request) noteSettings(connector string, config map[string]string, removed ...string) {
	names := slices.Concat(slices.Sorted(maps.Keys(config)), slices.Sorted(slices.Values(removed)))
	r.attempt.ResourceType, r.attempt.Resource = "connector", connector
	r.attempt.Detail = strings.Join(names, ", ")
}

// isChange leaves out validations, and what workers ask of each other.
func isChange(r *http.Request, operation acl.Operation) bool {
	return operation == acl.Alter && !isInternal(r) && !strings.HasPrefix(r.Pattern, "/connector-plugins/")
}
