// SPDX-License-Identifier: Apache-2.0

package restcatalog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gregor/connect/iceberg/internal/catalog"
)

// CheckURL is a connect.Setting.Check for the address of a catalog or of a token endpoint. Errors show these addresses, so they
// must have no password.
func CheckURL(address string) error {
	u, err := url.Parse(address)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
	if !isHTTP || u.User != nil || strings.ContainsAny(address, "?#") {
		return errors.New("must be http://HOST[:PORT][/PATH] or https://HOST[:PORT][/PATH], without a user or a query")
	}
	return nil
}

// routes builds the addresses of one catalog.
type routes struct {
	// namespaces is the address of the list of namespaces.
	namespaces string
	// separator stands between the levels of a namespace, and is escaped.
	separator string
	// config has the catalog's properties, which a table's own replace.
	config properties
}

func (r *routes) namespace(levels []string) string {
	escaped := make([]string, len(levels))
	for i, level := range levels {
		escaped[i] = escape(level)
	}
	return r.namespaces + "/" + strings.Join(escaped, r.separator)
}

func (r *routes) tables(namespace []string) string { return r.namespace(namespace) + "/tables" }

func (r *routes) table(name catalog.Name) string {
	return r.tables(name.Namespace) + "/" + escape(name.Table)
}

// escape leaves no plus sign, which some catalogs read as a space and others do not.
func escape(name string) string { return strings.ReplaceAll(url.QueryEscape(name), "+", "%20") }

// routesFor also checks that a name can be a part of an address.
func (c *Catalog) routesFor(ctx context.Context, name catalog.Name) (*routes, error) {
	isInvalid := func(part string) bool {
		return part == "" || part == "." || part == ".." || strings.Contains(part, "\x1f")
	}
	if len(name.Namespace) == 0 || isInvalid(name.Table) || slices.ContainsFunc(name.Namespace, isInvalid) {
		return nil, permanent{fmt.Errorf("%q is not a namespace with a table's name", name)}
	}
	if r := c.routes.Load(); r != nil {
		return r, nil
	}

	address := c.options.URI + "/v1/config"
	if c.options.Warehouse != "" {
		address += "?warehouse=" + escape(c.options.Warehouse)
	}
	text, err := c.request(ctx, http.MethodGet, address, nil)
	if refusal, ok := errors.AsType[*statusError](err); ok && refusal.status == http.StatusNotFound {
		return nil, permanent{fmt.Errorf("%w; check the catalog's address and warehouse", err)}
	}
	if err != nil {
		return nil, err
	}

	r, err := parseRoutes(c.options.URI, c.options.Prefix, text)
	if err != nil {
		return nil, permanent{fmt.Errorf("GET %s: %w", address, err)}
	}
	c.routes.Store(r)
	return r, nil
}

// parseRoutes reads a CatalogConfig. It ignores an override of the address, which would send the credentials elsewhere.
func parseRoutes(uri, ownPrefix string, config []byte) (*routes, error) {
	var answer struct{ Defaults, Overrides properties }
	if json.Unmarshal(config, &answer) != nil {
		return nil, errors.New("the answer is not the configuration of an Iceberg catalog; check the address")
	}

	// Both arrive escaped, and a prefix may have several segments.
	prefix := strings.Trim(cmp.Or(answer.Overrides["prefix"], ownPrefix, answer.Defaults["prefix"]), "/")
	r := &routes{namespaces: uri + "/v1/namespaces", config: answer.Defaults.with(answer.Overrides)}
	r.separator = cmp.Or(r.config["namespace-separator"], "%1F")
	if prefix != "" {
		r.namespaces = uri + "/v1/" + prefix + "/namespaces"
	}
	if CheckURL(r.namespaces+"/"+r.separator) != nil {
		return nil, fmt.Errorf("the prefix %.100q or the separator %.10q cannot be a part of a path", prefix, r.separator)
	}
	return r, nil
}
