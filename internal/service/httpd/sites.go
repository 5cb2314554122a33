// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"gregor/internal/service"
)

// Hosts are the names of a server. Addresses and localhost always are: nobody can rebind them.
type Hosts []string

// NewHosts returns the machine's name and the given ones; * stands for all.
func NewHosts(names ...string) Hosts {
	machine, _ := os.Hostname()
	hosts := Hosts{"localhost", hostName(machine)}
	for _, name := range names {
		hosts = append(hosts, hostName(name))
	}
	return hosts
}

// Allows checks the Host of a request.
func (h Hosts) Allows(host string) bool {
	name := hostName(host)
	_, err := netip.ParseAddr(name)
	return err == nil || strings.HasSuffix(name, ".localhost") || slices.Contains(h, name) || slices.Contains(h, "*")
}

func hostName(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.Trim(host, "[]."))
}

// Origins are the sites whose pages may call a server: https://shop.example, https://*.shop.example or *.
type Origins []string

// ParseOrigins reads a setting, and writes each origin as browsers send it.
func ParseOrigins(settings service.Settings, name string) (Origins, error) {
	origins := settings.List(name)
	for i, origin := range origins {
		if origin == "*" {
			continue
		}
		u, err := url.Parse(strings.ToLower(origin))
		if err != nil || u.Scheme == "" || u.Host == "" || len(u.Path) > 1 || strings.Contains(strings.TrimPrefix(u.Host, "*."), "*") {
			return nil, fmt.Errorf("%s: %q is not an origin such as https://shop.example, https://*.shop.example or *", name, origin)
		}
		origins[i] = u.Scheme + "://" + strings.TrimSuffix(u.Host, map[string]string{"http": ":80", "https": ":443"}[u.Scheme])
	}
	return origins, nil
}

// Allows checks the Origin of a request.
func (o Origins) Allows(origin string) bool {
	return slices.ContainsFunc(o, func(allowed string) bool {
		before, after, wildcard := strings.Cut(allowed, "*")
		return allowed == origin || (wildcard && strings.HasPrefix(origin, before) && strings.HasSuffix(origin, after))
	})
}

// SameOrigin tells whether a request comes from a page of the host that it is sent to.
func SameOrigin(r *http.Request) bool {
	_, host, ok := strings.Cut(r.Header.Get("Origin"), "://")
	return ok && host == r.Host
}

// IsPreflight tells whether a browser asks for permission to send a request.
func IsPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != ""
}
