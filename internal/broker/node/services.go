// SPDX-License-Identifier: Apache-2.0

package node

import (
	"log/slog"
	"net/http"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/broker/access/audit"
	"gregor/internal/broker/node/loggers"
	"gregor/internal/config"
	"gregor/internal/protocol/wire/peer"
	"gregor/internal/security/acl"
)

// Services is what a started node offers to the services in its process. It implements service.Node,
// which describes the methods.
//
// Concurrency: safe for concurrent use.
type Services struct {
	n   *Node
	key []byte // signs tokens
	schemaChecks
	urls sync.Map // of the services, by name
	// peers are apart from the node's own, so that HTTP requests do not delay transaction markers.
	peers func() *peer.Pool
}

// Services returns the node's interface for the services in its process.
func (n *Node) Services() *Services { return n.services }

// Settings returns the node's current settings.
func (s *Services) Settings() *config.Settings { return s.n.live.Settings() }

// ClusterID returns the id of the cluster.
func (s *Services) ClusterID() string { return s.n.Image().ClusterID() }

// Metrics adds series to the node's /metrics.
func (s *Services) Metrics() prometheus.Registerer { return s.n.registry }

// Logger returns a logger with the node's level.
func (s *Services) Logger() *slog.Logger { return s.n.logs.Logger(loggers.Root) }

// Rights returns the current rights of a client.
func (s *Services) Rights(who acl.Client) *acl.Rights {
	return s.n.access.rightsOf(who.Principal, who.Host, who.Groups...)
}

// AuditDenial records a service's refusal under the service's client id.
func (s *Services) AuditDenial(who acl.Client, service, request string, t acl.ResourceType, op acl.Operation, name string) {
	if s.n.audit != nil {
		s.n.audit.Record(audit.Client{Principal: who.Principal, Host: who.Host, Listener: httpListener, ID: "gregor-" + service}, audit.Denial(request, t, op, name))
	}
}

// HTTPAddr is the address of gregor.http.listener, "" if it is off.
func (s *Services) HTTPAddr() string { return s.n.HTTPAddr() }

// Mount serves a path at HTTPAddr, if there is one.
func (s *Services) Mount(path string, h http.Handler) {
	if s.n.admin != nil {
		s.n.admin.Mount(path, h)
	}
}
