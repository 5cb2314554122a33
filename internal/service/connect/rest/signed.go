// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"hash"
	"maps"
	"net/http"
	"slices"
	"strings"

	"gregor/internal/service/connect/owner"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/httpd"
)

// Workers sign the body of their requests to each other with the group's session key (KIP-507).
const (
	signatureHeader = "X-Connect-Authorization"
	algorithmHeader = "X-Connect-Request-Signature-Algorithm"
)

var hashes = map[string]func() hash.Hash{
	"HmacSHA1": sha1.New, "HmacSHA224": sha256.New224, "HmacSHA256": sha256.New, "HmacSHA384": sha512.New384, "HmacSHA512": sha512.New,
}

// Algorithms returns Java's names of the supported signature algorithms.
func Algorithms() []string { return slices.Sorted(maps.Keys(hashes)) }

func sign(algorithm string, key store.SessionKey, body []byte) string {
	mac := hmac.New(hashes[algorithm], key.Key)
	mac.Write(body)
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// isInternal reports whether a request is routed to putTasks or fence.
func isInternal(r *http.Request) bool {
	parts := strings.Split(strings.TrimSuffix(r.URL.EscapedPath(), "/"), "/")
	return len(parts) == 4 && parts[1] == "connectors" &&
		((r.Method == http.MethodPost && parts[3] == "tasks") || (r.Method == http.MethodPut && parts[3] == "fence"))
}

func (a *API) verify(r request) error {
	key, required := a.Herder.SessionKey()
	signature, algorithm := r.Header.Get(signatureHeader), r.Header.Get(algorithmHeader)
	permitted := a.Herder.Settings.List("inter.worker.verification.algorithms")
	switch {
	case signature == "" && !required:
		return nil // It has passed the login and the ACLs instead.
	case signature == "":
		return httpd.Errorf(http.StatusBadRequest, "Internal request missing required signature")
	case hashes[algorithm] == nil || !slices.Contains(permitted, algorithm):
		return httpd.Errorf(http.StatusBadRequest, "The signature algorithm %.100q is not in inter.worker.verification.algorithms", algorithm)
	case len(key.Key) == 0:
		return httpd.Errorf(http.StatusServiceUnavailable, "This worker has not read a session key from the config topic yet")
	case !hmac.Equal([]byte(signature), []byte(sign(algorithm, key, r.body))):
		return httpd.Errorf(http.StatusForbidden, "Internal request contained invalid signature.")
	}
	return nil
}

func (a *API) putTasks(ctx context.Context, r request) (response, error) {
	if err := a.verify(r); err != nil {
		return response{}, err
	}
	var tasks []map[string]string
	if err := r.decode(&tasks); err != nil {
		return response{}, err
	}
	return response{status: http.StatusNoContent}, a.Herder.PutTasks(ctx, r.name(), tasks)
}

func (a *API) fence(ctx context.Context, r request) (response, error) {
	if err := a.verify(r); err != nil {
		return response{}, err
	}
	return response{status: http.StatusNoContent}, a.Herder.Fence(ctx, r.name())
}

// LeaderClient implements herder.LeaderClient.
type LeaderClient struct {
	HTTP      *http.Client
	Algorithm string // one of Algorithms
	Version   string // as API.Version
}

// PutTasks asks the leader to store task configurations.
func (l LeaderClient) PutTasks(ctx context.Context, url string, key store.SessionKey, connector string, tasks []map[string]string) error {
	sealed := []map[string]string{}
	for _, task := range tasks {
		sealed = append(sealed, owner.Seal(task)) // The leader may be one of Java's workers.
	}
	body, err := json.Marshal(sealed)
	if err != nil {
		return err
	}
	return l.send(ctx, key, Call{
		Method: http.MethodPost, URL: strings.TrimSuffix(url, "/") + connectorPath(connector) + "/tasks", Body: body,
	})
}

// Fence asks the leader for a round of fencing.
func (l LeaderClient) Fence(ctx context.Context, url string, key store.SessionKey, connector string) error {
	return l.send(ctx, key, Call{Method: http.MethodPut, URL: strings.TrimSuffix(url, "/") + connectorPath(connector) + "/fence"})
}

func (l LeaderClient) send(ctx context.Context, key store.SessionKey, call Call) error {
	if len(key.Key) > 0 {
		call.Header = http.Header{signatureHeader: {sign(l.Algorithm, key, call.Body)}, algorithmHeader: {l.Algorithm}}
	}
	return call.Do(ctx, l.HTTP, nil)
}
