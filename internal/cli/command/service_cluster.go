// SPDX-License-Identifier: Apache-2.0

package command

// A command that is given no address of a service falls back to localhost. With the profile of a
// remote cluster, that address may lead to a developer's own server, but also to a tunnel or a local
// worker for the remote cluster. So the address alone says nothing, and the ids of the two clusters
// are compared. The check is part of the HTTP client, so that no command can forget it, and every
// request counts as a change unless it is known to be a read.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/client"
	"gregor/internal/client/jsonapi"
)

// Service is a REST service whose address a profile can have.
type Service struct {
	Title, Property string
	// Flag gives the address to a command, and LoginFlag saves it.
	Flag, LoginFlag string
	// IdentityPath answers with a ServiceIdentity.
	IdentityPath string
}

// The services.
var (
	Registry = Service{
		Title: "schema registry", Property: client.RegistryURLProperty,
		Flag: "registry", LoginFlag: "registry", IdentityPath: "/v1/metadata/id",
	}
	Worker = Service{Title: "Connect worker", Property: client.ConnectURLProperty, Flag: "url", LoginFlag: "connect", IdentityPath: "/"}
)

// ServiceIdentity has the fields in which a worker and a registry name their cluster.
type ServiceIdentity struct {
	OfWorker string `json:"kafka_cluster_id"`
	Scope    struct{ Clusters map[string]string }
}

// Cluster returns the id of the service's cluster, or "".
func (i ServiceIdentity) Cluster() string {
	return cmp.Or(i.OfWorker, i.Scope.Clusters["kafka-cluster"])
}

type otherClusterError struct{ error }

// OtherClusterError returns the refusal of CheckCluster without what HTTP clients have wrapped
// around it. It returns nil for any other error.
func OtherClusterError(err error) error {
	if refusal, ok := errors.AsType[otherClusterError](err); ok {
		return refusal
	}
	return nil
}

// readCheckTimeout is short, because a read of a local service must not wait long for a cluster that is out of reach.
const readCheckTimeout = 3 * time.Second

// clusterCheck compares the cluster of one service with the cluster that the user has chosen.
type clusterCheck struct {
	service  Service
	brokers  *Connection
	env      *Env
	chosen   string // names the cluster in messages
	isChange bool   // Connection.ActsOnAnswers

	mu sync.Mutex // guards the rest
	// waited is the time that the last comparison was given. A change repeats one that a read has left open.
	waited       time.Duration
	ours, theirs string // "": not known
	warned       bool
}

// CheckCluster returns the transport for a service at its default address. If the service belongs to
// another cluster than the profile, a change is refused, and a read gets a warning. A cluster that was
// chosen without a profile only gets warnings. FindProfile must have been called.
func (c *Connection) CheckCluster(service Service, next http.RoundTripper) http.RoundTripper {
	p, _ := c.Properties() // The caller has reported the error already.
	brokers := cmp.Or(c.Brokers, p["bootstrap.servers"], os.Getenv("KAFKA_BROKERS"))
	if brokers == "" {
		return next
	}

	if c.check == nil || c.check.service != service {
		c.check = &clusterCheck{service: service, brokers: c.Quiet(), env: c.Env, isChange: c.ActsOnAnswers}
		c.check.chosen = "the brokers at " + brokers
		if c.UsedProfile != "" {
			c.check.chosen = "profile " + c.UsedProfile
		}
	}
	return checkedTransport{c.check, next}
}

type checkedTransport struct {
	check *clusterCheck
	next  http.RoundTripper
}

func (t checkedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := t.check.admit(r, t.next); err != nil {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, err
	}
	return t.next.RoundTrip(r)
}

func (t checkedTransport) CloseIdleConnections() {
	(&http.Client{Transport: t.next}).CloseIdleConnections()
}

// readRequest includes the requests that look a schema up, test its compatibility, or validate a connector.
var readRequest = lazyregexp.New(`^(GET|HEAD) |^POST /(subjects/[^/]+$|compatibility/)|^PUT /connector-plugins/[^/]+/config/validate$`)

func (k *clusterCheck) admit(r *http.Request, next http.RoundTripper) error {
	k.mu.Lock()
	defer k.mu.Unlock()

	isChange := k.isChange || !readRequest().MatchString(r.Method+" "+r.URL.EscapedPath())
	mayRefuse, timeout := isChange && k.brokers.UsedProfile != "", readCheckTimeout
	if mayRefuse {
		timeout = RequestTimeout
	}
	address := r.URL.Scheme + "://" + r.URL.Host
	if k.ours == "" && k.waited < timeout {
		if err := k.findClusters(r, next, address, timeout); err != nil {
			return err
		}
	}

	differs := k.ours != "" && k.ours != k.theirs
	found := fmt.Sprintf("the %s at %s belongs to another cluster than %s", k.service.Title, address, k.chosen)
	remedy := fmt.Sprintf("Give the address with --%s, or save it with gregor login --%s", k.service.Flag, k.service.LoginFlag)
	switch {
	case differs && mayRefuse:
		return otherClusterError{fmt.Errorf("nothing was changed, because %s. %s", found, remedy)}
	case k.warned:
	case differs:
		k.warned = true
		fmt.Fprintf(k.env.Err, "warning: %s. %s.\n", found, remedy)
	case k.ours == "" && k.brokers.UsedProfile != "":
		k.warned = true
		fmt.Fprintf(k.env.Err, "warning: it is unknown whether the %s at %s belongs to the cluster of %s. %s.\n",
			k.service.Title, address, k.chosen, remedy)
	}
	return nil
}

// findClusters asks the service with the headers of r, which have the login. It asks the brokers only
// if the service names its cluster, and fails only if nothing listens at the address.
func (k *clusterCheck) findClusters(r *http.Request, next http.RoundTripper, address string, timeout time.Duration) error {
	limit := timeout
	if deadline, isSet := r.Context().Deadline(); isSet {
		limit = min(limit, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(r.Context(), limit)
	defer cancel()

	var err error
	k.theirs, err = k.service.AskCluster(ctx, &http.Client{Transport: next, CheckRedirect: refuseRedirect}, address, r.Header.Clone())
	if dial := DialError(err); dial != nil {
		return dial
	}
	if k.theirs != "" {
		k.ours = k.brokers.ClusterID(ctx)
	}
	k.waited = timeout
	return nil
}

// AskCluster returns the id of the cluster that the service at an address names, which may be "".
func (s Service) AskCluster(ctx context.Context, web *http.Client, address string, header http.Header) (string, error) {
	response, err := jsonapi.Send(ctx, web, jsonapi.Request{
		Method: http.MethodGet, URL: address + s.IdentityPath, Header: header, Timeout: RequestTimeout, MaxResponse: 1 << 20,
	})
	if err != nil {
		return "", err
	}
	if response.Status != http.StatusOK {
		return "", fmt.Errorf("HTTP %d %s", response.Status, http.StatusText(response.Status))
	}

	var identity ServiceIdentity
	err = json.Unmarshal(response.Body, &identity)
	return identity.Cluster(), err
}

// ClusterID returns "" if no broker answers.
func (c *Connection) ClusterID(ctx context.Context) string {
	cl, err := c.NewClient()
	if err != nil {
		return ""
	}
	defer cl.Close()

	// Ping tries each broker once, whereas a request would be repeated until ctx ends.
	if cl.Ping(ctx) != nil {
		return ""
	}
	metadata, _ := kadm.NewClient(cl).BrokerMetadata(ctx)
	return metadata.Cluster
}
