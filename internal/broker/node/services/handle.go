// SPDX-License-Identifier: Apache-2.0

package services

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/broker/link"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
)

// Handle has the exported methods of Services. It holds them as an interface, so that the packages which can reach
// it through a broker do not compile the generic types of the metadata again.
type Handle struct{ methods }

// Handle returns the services' side of the Host.
func (h *Host) Handle() *Handle { return &Handle{h.Services} }

type methods interface {
	Bootstrap() string
	Dial(ctx context.Context, addr string, who acl.Client) (net.Conn, error)

	SetLinkSources(open link.Opener)

	AddDescription(describe func() activity.Service)
	NoteExposed(l activity.ExposedListener)
	SetSchemaChecker(c SchemaChecker)

	SetRelease(version string)
	SetS3(open OpenS3)
	Settings() *config.Settings
	ClusterID() string
	Metrics() prometheus.Registerer
	Logger() *slog.Logger
	Rights(who acl.Client) *acl.Rights
	AuditDenial(who acl.Client, service, request string, t acl.ResourceType, op acl.Operation, name string)
	AuditRequest(who acl.Client, service string, a acl.Attempt, status int)
	AuditFailedLogin(host, service, reason string)
	Endpoints() []config.Endpoint
	HTTPAddr() string
	Mount(path string, h http.Handler)
	Image() *meta.Image
	HasTopic(name string) bool

	Sign(purpose string, data []byte) string
	Verify(ctx context.Context, purpose, token string) ([]byte, error)

	Advertise(service, url string)
	Advertised(ctx context.Context, service string) []string

	ClientListeners() []config.Listener
	CheckPassword(user, password, host string) (acl.Client, error)
	CheckToken(ctx context.Context, token, host string) (acl.Client, time.Time, error)
	CheckCertificate(state *tls.ConnectionState, user, host string) (acl.Client, error)
	CredentialStamp(user string) string
}
