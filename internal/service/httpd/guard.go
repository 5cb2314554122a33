// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"net/http"
	"slices"
	"strings"

	"gregor/internal/service"
)

// guarded refuses what another site's page could send, and passes on the rest with its identity and a limit on its memory.
func (s *Server) guarded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Content-Type-Options", "nosniff")
		if refusal := s.checkSite(w.Header(), r); refusal != nil {
			s.refuse(w, refusal)
			return
		}
		if IsPreflight(r) {
			s.answerPreflight(w)
			return
		}
		if !s.hasOwnLogin(r) {
			identity, refusal := s.Identify(r)
			if refusal != nil {
				s.refuse(w, refusal)
				return
			}
			r = r.WithContext(service.WithIdentity(r.Context(), identity))
		}
		if refusal := s.checkBody(r); refusal != nil {
			s.refuse(w, refusal)
			return
		}
		if s.options.MaxBody > 0 && r.Body != http.NoBody {
			r.Body = http.MaxBytesReader(w, r.Body, s.options.MaxBody)
		}
		w, r, release := Metered(w, r)
		defer release()
		next.ServeHTTP(w, r)
	})
}

func (s *Server) hasOwnLogin(r *http.Request) bool {
	return s.options.OwnLogin != nil && s.options.OwnLogin(r)
}

func (s *Server) refuse(w http.ResponseWriter, e *Error) {
	e.SetHeaders(w.Header())
	s.options.Error(w, e.Status, e.Message)
}

// SetHeaders adds the headers that tell a client how to go on after the refusal.
func (e *Error) SetHeaders(response http.Header) {
	switch e.Status {
	case http.StatusUnauthorized:
		response.Set("WWW-Authenticate", `Basic realm="Gregor", charset="UTF-8"`)
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		response.Set("Retry-After", "1")
	}
}

// checkSite checks Host, against DNS rebinding, and Origin. With TLS the browser has checked the name.
func (s *Server) checkSite(response http.Header, r *http.Request) *Error {
	if r.TLS == nil && !s.hosts.Allows(r.Host) {
		return Errorf(http.StatusMisdirectedRequest, "This server is not known as %.100q; add the name to %s", r.Host, s.settingName("gregor.hosts"))
	}
	response.Add("Vary", "Origin")
	origin, site := r.Header.Get("Origin"), r.Header.Get("Sec-Fetch-Site")
	switch {
	case origin == "" && (site == "cross-site" || site == "same-site") && r.Header.Get("Sec-Fetch-Dest") != "document":
		// An image or a frame has no Origin, and a GET can consume records.
		return Errorf(http.StatusForbidden, "Pages of other sites may not embed this resource")
	case origin == "" || SameOrigin(r):
	case s.origins.Allows(origin):
		response.Set("Access-Control-Allow-Origin", origin)
		if methods := s.allowedMethods(); !IsPreflight(r) && methods != "*" && !strings.Contains(methods, r.Method) {
			return Errorf(http.StatusForbidden, "The method is not in %s", s.settingName("access.control.allow.methods"))
		}
	default:
		return Errorf(http.StatusForbidden, "The origin %.100q is not in %s", origin, s.settingName("access.control.allow.origin"))
	}
	return nil
}

func (s *Server) allowedMethods() string {
	return strings.ToUpper(s.values.Text("access.control.allow.methods"))
}

func (s *Server) answerPreflight(w http.ResponseWriter) {
	w.Header().Set("Access-Control-Allow-Methods", s.allowedMethods())
	w.Header().Set("Access-Control-Allow-Headers", s.values.Text("access.control.allow.headers"))
	w.Header().Set("Access-Control-Max-Age", "1800")
	w.WriteHeader(http.StatusNoContent)
}

// checkBody refuses the types that a form can send. A request without a body needs no type.
func (s *Server) checkBody(r *http.Request) *Error {
	t := MediaType(r)
	isLoginForm := t == "application/x-www-form-urlencoded" && s.hasOwnLogin(r)
	switch {
	case r.ContentLength == 0:
	case t != "application/json" && !strings.HasSuffix(t, "+json") && !slices.Contains(s.options.ContentTypes, t) && !isLoginForm:
		return Errorf(http.StatusUnsupportedMediaType, "HTTP 415 Unsupported Media Type: send the header Content-Type: application/json")
	case s.options.MaxBody > 0 && r.ContentLength > s.options.MaxBody:
		return TooLarge(s.options.MaxBody)
	}
	return nil
}
