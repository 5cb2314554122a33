// SPDX-License-Identifier: Apache-2.0

package route

import (
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"gregor/internal/service/httpd"
)

// ServicePeriod is how often an open screen asks Connect, the registry or the brokers.
const ServicePeriod = 3 * time.Second

// ServiceError keeps a service's 401 from ending the caller's session.
func ServiceError(err error) error {
	if e, ok := errors.AsType[*httpd.Error](err); ok && e.Status == http.StatusUnauthorized {
		return Fail(http.StatusBadGateway, "The service refuses the console's credentials. Put USER:PASSWORD@ in its URL.")
	}
	return err
}

// PathSegment escapes a name for the URL of a service, also one that consists of dots.
func PathSegment(name string) string { return strings.ReplaceAll(url.PathEscape(name), ".", "%2E") }

// IsLoopback tells whether a URL names this machine.
func IsLoopback(address string) bool {
	u, err := url.Parse(address)
	return err == nil && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
}

// IsPrivate tells whether other machines cannot read what is sent to a URL.
func IsPrivate(address string) bool {
	return strings.HasPrefix(address, "https://") || (strings.HasPrefix(address, "http://") && IsLoopback(address))
}
