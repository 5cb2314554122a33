// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"net"
	"net/http"
	"strings"
	"time"

	"gregor/internal/service"
)

const (
	sessionTime    = 8 * time.Hour
	changesTime    = 30 * time.Minute
	maxCookieBytes = 4000 // browsers drop larger ones
)

// session is the content of the signed cookie. Without logins it has only the times.
type session struct {
	Principal    string   `json:",omitempty"`
	Groups       []string `json:",omitempty"`
	User, Stamp  string   `json:",omitempty"` // of a login by password; see service.Node.CredentialStamp
	Until        time.Time
	ChangesUntil time.Time `json:",omitzero"`
}

func (c *Console) loginRequired() bool { return c.env.Node != nil && c.env.LoginRequired() }

func (c *Console) isValid(s session) bool {
	return time.Now().Before(s.Until) && (s.Principal != "") == c.loginRequired() && (s.User == "" || s.Stamp == c.env.Node.CredentialStamp(s.User))
}

func (c *call) host() string {
	host, _, _ := net.SplitHostPort(c.r.RemoteAddr)
	return host
}

// readSession sets the session and the person. It returns false if a login is needed.
func (c *call) readSession() bool {
	if !c.readCookie(c.settings.cookie, &c.session) || !c.isValid(c.session) {
		c.session = session{}
	}
	c.person = service.Identity{Principal: c.session.Principal, Groups: c.session.Groups, Host: c.host(), Expires: c.session.Until}
	if !c.loginRequired() {
		c.person = service.Anonymous(c.host())
	}
	return c.person.Principal != ""
}

// changesFor returns how much longer the session allows changes.
func (c *call) changesFor() time.Duration {
	if c.settings.changesNever {
		return 0
	}
	return max(time.Until(c.session.ChangesUntil), 0)
}

func (c *Console) sign(purpose string, data []byte) string {
	if c.settings.key == nil {
		return c.env.Node.Sign(purpose, data)
	}
	mac := hmac.New(sha256.New, c.settings.key)
	mac.Write(append([]byte(purpose+"\n"), data...))
	return base64.RawURLEncoding.EncodeToString(data) + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

func (c *call) verify(purpose, token string) ([]byte, bool) {
	if c.settings.key == nil {
		ctx, cancel := context.WithTimeout(c.ctx, 3*time.Second)
		defer cancel()
		data, err := c.env.Node.Verify(ctx, purpose, token)
		return data, err == nil
	}
	encoded, _, _ := strings.Cut(token, ".")
	data, err := base64.RawURLEncoding.DecodeString(encoded)
	return data, err == nil && hmac.Equal([]byte(c.sign(purpose, data)), []byte(token))
}

func (c *call) readCookie(name string, content any) bool {
	cookie, err := c.r.Cookie(name)
	if err != nil {
		return false
	}
	data, ok := c.verify(name, cookie.Value)
	return ok && json.Unmarshal(data, content) == nil
}

func (c *call) usesTLS() bool {
	return c.r.TLS != nil || c.r.Header.Get("X-Forwarded-Proto") == "https"
}

// writeCookie removes the cookie if until has passed.
func (c *call) writeCookie(name string, content any, until time.Time, sameSite http.SameSite) error {
	data, err := json.Marshal(content)
	if err != nil {
		return err
	}
	value := c.sign(name, data)
	if len(value) > maxCookieBytes {
		return invalid("The user has too many groups for a session cookie of %d bytes.", maxCookieBytes)
	}
	http.SetCookie(c.w, &http.Cookie{Name: name, Value: value, Path: "/", MaxAge: int(max(time.Until(until)/time.Second, -1)), HttpOnly: true, Secure: c.usesTLS(), SameSite: sameSite})
	return nil
}

func (c *call) writeSession(s session) error {
	return c.writeCookie(c.settings.cookie, s, s.Until, http.SameSiteStrictMode)
}

type sessionInfo struct {
	Cluster      string
	Clusters     []string
	User         string   // "": nobody is logged in
	Login        []string // the methods; none if no login is needed
	ChangesFor   time.Duration
	ChangesNever bool
	Export       bool
	MetricsURL   string
}

func describeSession(c *call, _ none) (sessionInfo, error) {
	info := sessionInfo{
		Cluster: c.settings.name, Clusters: c.clusters, User: c.session.Principal, Login: c.loginMethods(),
		ChangesFor: c.changesFor(), ChangesNever: c.settings.changesNever, Export: c.settings.export,
	}
	if c.person.Principal != "" {
		info.MetricsURL = c.settings.Text("metrics.url")
	}
	return info, nil
}

func switchChanges(c *call, in struct{ Allow bool }) (none, error) {
	if c.settings.changesNever {
		return none{}, fail(http.StatusForbidden, "This console makes no changes (gregor.console.changes=never).")
	}
	s := c.session
	s.ChangesUntil = (time.Time{})
	if in.Allow {
		s.ChangesUntil = time.Now().Add(changesTime)
	}
	if !c.loginRequired() {
		s.Until = s.ChangesUntil
	}
	return none{}, c.writeSession(s)
}

func logOut(c *call, _ none) (none, error) { return none{}, c.writeSession(session{}) }
