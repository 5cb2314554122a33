// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"encoding/json"
	"net/http"
	"time"

	"gregor/internal/service"
)

// forwardedHeader has the identity for which another node sends a request, signed by that node for one
// service, method and URI. Its name and the JSON of forwardedToken must stay, for rolling upgrades.
const forwardedHeader = "Gregor-Forwarded-Person"

// forwardedValidity allows for clocks that differ.
const forwardedValidity = 5 * time.Minute

type forwardedToken struct {
	Identity service.Identity `json:"Person"`
	Until    time.Time
}

// Client returns a client for the same service on other nodes. A request is sent as the identity of its
// context, so its URL must come from the cluster, never from a user.
func (s *Server) Client() *http.Client {
	return &http.Client{
		Transport:     forwarder{s},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

type forwarder struct{ *Server }

func (f forwarder) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	for _, checked := range []string{forwardedHeader, "Origin", "Sec-Fetch-Site"} {
		r.Header.Del(checked)
	}
	p := service.IdentityOf(r.Context())
	p.SetAuthorization(r)
	if f.env.Node != nil && p.Principal != "" {
		data, err := json.Marshal(forwardedToken{p, time.Now().Add(forwardedValidity)})
		if err != nil {
			return nil, err
		}
		r.Header.Set(forwardedHeader, f.env.Node.Sign(f.purpose(r), data))
	}
	return f.transport.RoundTrip(r)
}

func (s *Server) purpose(r *http.Request) string {
	return s.env.Name + " " + r.Method + " " + r.URL.RequestURI()
}

func (s *Server) forwardedIdentity(r *http.Request, host string) (service.Identity, *Error) {
	var token forwardedToken
	data, err := s.env.Node.Verify(r.Context(), s.purpose(r), r.Header.Get(forwardedHeader))
	if err != nil || json.Unmarshal(data, &token) != nil || time.Now().After(token.Until) {
		s.FailedLogins.Record(host, "Forwarded: the signature of the forwarding node cannot be verified, or has expired")
		return service.Identity{}, Errorf(http.StatusUnauthorized, "The signature of the forwarding node cannot be verified, or has expired")
	}
	return token.Identity, nil
}
