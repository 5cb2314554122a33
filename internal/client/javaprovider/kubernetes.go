// SPDX-License-Identifier: Apache-2.0

package javaprovider

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

func (s Stores) kubernetesSecret(ctx context.Context, r request) (string, error) {
	return readObject[[]byte](ctx, s, "secrets", r)
}

func (s Stores) configMap(ctx context.Context, r request) (string, error) {
	return readObject[string](ctx, s, "configmaps", r)
}

// readObject resolves [NAMESPACE/]NAME:KEY. A key such as *.crt joins all values that it matches.
func readObject[Value string | []byte](ctx context.Context, s Stores, kind string, r request) (string, error) {
	account, err := s.account()
	if err != nil {
		return "", err
	}
	namespace, name, found := strings.Cut(r.Path, "/")
	if !found {
		namespace, name = account.namespace, r.Path
	}

	address := account.server + "/api/v1/namespaces/" + url.PathEscape(namespace) + "/" + kind + "/" + url.PathEscape(name)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return "", err
	}
	req.Header.Set("Authorization", "Bearer "+account.token)
	object, err := askJSON[struct{ Data map[string]Value }](account.web, req)
	if err != nil {
		return "", err
	}

	var values []string
	for _, key := range slices.Sorted(maps.Keys(object.Data)) {
		if matches, _ := path.Match(r.Key, key); matches {
			values = append(values, string(object.Data[key]))
		}
	}
	if len(values) == 0 {
		return "", errors.New("there is no such key")
	}
	return strings.Join(values, cmp.Or(r.param("separator"), "\n")), nil
}

type serviceAccount struct {
	server, namespace, token string
	web                      *http.Client
}

func (s Stores) account() (*serviceAccount, error) {
	host := os.Getenv("KUBERNETES_SERVICE_HOST")
	if host == "" {
		return nil, errors.New("it works only in a pod, and KUBERNETES_SERVICE_HOST is not set")
	}
	files := map[string]string{}
	for _, name := range []string{"ca.crt", "namespace", "token"} {
		content, err := os.ReadFile(filepath.Join(s.Account, name))
		if err != nil {
			return nil, err
		}
		files[name] = strings.TrimSpace(string(content))
	}

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(files["ca.crt"]))
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots}}
	return &serviceAccount{
		server:    "https://" + net.JoinHostPort(host, cmp.Or(os.Getenv("KUBERNETES_SERVICE_PORT"), "443")),
		namespace: files["namespace"], token: files["token"], web: &http.Client{Transport: transport, Timeout: 10 * time.Second},
	}, nil
}
