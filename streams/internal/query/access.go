// SPDX-License-Identifier: Apache-2.0

package query

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/netip"
)

// ErrRefused is the answer to a query that Restrict does not let pass.
var ErrRefused = errors.New("the application logs in to its brokers, so queries from other machines need a client certificate: " +
	"set ClientCAs and ClientAuth in Config.TLS, or allow all queries with Config.OpenQueries")

// Restrict lets only those requests reach h that come from this machine, or with a client certificate that the listener has verified.
// config is that of the listener, and may be nil.
func Restrict(h http.Handler, config *tls.Config) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isFromThisMachine(r) && !hasVerifiedCertificate(r.TLS, config) {
			http.Error(w, ErrRefused.Error(), http.StatusForbidden)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// isFromThisMachine also accepts a connection to one of the machine's own addresses, which has that address as its source.
func isFromThisMachine(r *http.Request) bool {
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	local, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if err != nil || !isTCP {
		return false
	}
	from := remote.Addr().Unmap()
	return from.IsLoopback() || from == local.AddrPort().Addr().Unmap()
}

// hasVerifiedCertificate also trusts the application's own verification, such as that of SPIFFE, which leaves no verified chain.
func hasVerifiedCertificate(state *tls.ConnectionState, config *tls.Config) bool {
	if state == nil || len(state.PeerCertificates) == 0 {
		return false
	}
	return len(state.VerifiedChains) > 0 || config.VerifyPeerCertificate != nil || config.VerifyConnection != nil
}
