// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gregor/internal/config"
	"gregor/internal/security/certs"
)

const zoneLabel = "topology.kubernetes.io/zone"

// ReadZone refuses an empty zone: without racks, all replicas of a partition could end up in one zone unnoticed.
func ReadZone(file string) (string, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}

	zone := strings.TrimSpace(string(content))
	if zone == "" {
		return "", fmt.Errorf("the pod has no label %s; set the chart's zones.source to node, or to none if there are no zones", zoneLabel)
	}
	return zone, nil
}

// API is the API server of Kubernetes, as a pod reaches it.
type API struct {
	Host, Port string
	Account    string // the directory of the service account's files
}

// Zone returns the zone of a Kubernetes node.
func (a API) Zone(ctx context.Context, node string) (string, error) {
	resp, err := a.get(ctx, "/api/v1/nodes/"+url.PathEscape(node))
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("the API server answers %s", resp.Status)
	}

	var object struct {
		Metadata struct{ Labels map[string]string }
	}
	if err := json.NewDecoder(resp.Body).Decode(&object); err != nil {
		return "", err
	}
	zone := object.Metadata.Labels[zoneLabel]
	if zone == "" {
		return "", fmt.Errorf("it has no label %s; set the chart's zones.source to none if there are no zones", zoneLabel)
	}
	return zone, nil
}

func (a API) get(ctx context.Context, path string) (*http.Response, error) {
	if a.Host == "" || a.Port == "" {
		return nil, errors.New("KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set, so this is not a pod")
	}
	token, err := os.ReadFile(filepath.Join(a.Account, "token"))
	if err != nil {
		return nil, err
	}
	trust, err := certs.New(config.TLS{CheckHost: true, TrustStore: config.Store{File: filepath.Join(a.Account, "ca.crt")}})
	if err != nil {
		return nil, err
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+net.JoinHostPort(a.Host, a.Port)+path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))

	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: trust.Client(a.Host)}
	return (&http.Client{Transport: transport, Timeout: 30 * time.Second}).Do(req)
}
