// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
)

// behindLogin serves next only to the user of the Config, if that has a password.
func (cfg Config) behindLogin(next http.Handler) http.Handler {
	if cfg.Password.Empty() {
		return next
	}
	// Hashes have one length, so the time of a comparison tells nothing about the password.
	want := sha256.Sum256([]byte(cfg.User + ":" + cfg.Password.Reveal()))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, given := r.BasicAuth()
		got := sha256.Sum256([]byte(user + ":" + password))
		if subtle.ConstantTimeCompare(got[:], want[:]) == 1 {
			next.ServeHTTP(w, r)
			return
		}
		if given {
			cfg.LoginFailed(r.RemoteAddr)
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="Gregor metrics", charset="UTF-8"`)
		say(w, http.StatusUnauthorized, "Authenticate with gregor.http.user and gregor.http.password.\n")
	})
}
