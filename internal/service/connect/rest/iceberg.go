// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"gregor/internal/security/acl"
	"gregor/internal/service"
	"gregor/internal/service/connect/owner"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/service/connect/task"
	"gregor/internal/service/httpd"
)

// This file serves the tables of connectors as a read-only REST catalog of Apache Iceberg. A user sees the tables of the topics
// that it may read, and needs no right to their connectors. The catalog gives out no credentials.
//
// A user with the right to one connector must not decide what others get for a table's name. So the shared catalog has only the
// connectors of administrators and of the reader, and each connector also has a catalog of its own, which a reader must name.

// CatalogPath is the catalog's base address.
const CatalogPath = "/iceberg"

// catalogError is the body of a refusal. Clients choose their exception by its type.
type catalogError struct {
	Message string `json:"message"`
	Type    string `json:"type"`
	Code    int    `json:"code"`
}

func (e *catalogError) Error() string { return e.Message }

func catalogErrorf(code int, kind, format string, args ...any) error {
	return &catalogError{Message: fmt.Sprintf(format, args...), Type: kind, Code: code}
}

func (a *API) addCatalog(mux *http.ServeMux) {
	const namespace = "/v1/namespaces/{namespace}"
	bases := []string{CatalogPath, CatalogPath + "/connectors/{connector}"}
	for path, handler := range map[string]func(*http.Request) (any, error){
		"/v1/config":                  catalogConfig,
		"/v1/namespaces":              a.listNamespaces,
		namespace:                     a.loadNamespace,
		namespace + "/tables":         a.listTables,
		namespace + "/tables/{table}": a.loadTable,
		"/": func(*http.Request) (any, error) {
			return nil, catalogErrorf(http.StatusNotFound, "NotFoundException", "The catalog has no such route")
		},
	} {
		for _, base := range bases {
			mux.HandleFunc(base+path, func(w http.ResponseWriter, r *http.Request) { a.serveCatalog(w, r, handler) })
		}
	}
	for _, base := range bases {
		mux.HandleFunc("POST "+base+"/v1/oauth/tokens", a.issueCatalogToken)
	}
}

func (a *API) serveCatalog(w http.ResponseWriter, r *http.Request, handler func(*http.Request) (any, error)) {
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	w.Header().Set("Server", "Gregor/"+a.Version)

	identity, failure := a.catalogIdentity(r)
	if failure != nil {
		refuseCatalogLogin(w, failure)
		return
	}
	ctx = service.WithIdentity(ctx, identity)

	var body any
	err := catalogErrorf(http.StatusForbidden, "ForbiddenException", "This catalog is read-only: only a table's connector changes it")
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		body, err = handler(r.WithContext(ctx))
	}

	refusal, isRefusal := errors.AsType[*catalogError](err)
	switch {
	case isRefusal:
	case err != nil:
		// The cause may name a connector's paths and servers, which a reader of the topic has no right to see.
		a.Env.Log.Warn("the catalog of tables cannot answer", "path", r.URL.Path, "error", err)
		refusal = &catalogError{
			Message: "The tables cannot be read now; the worker's log has the cause", Type: "ServiceUnavailableException",
			Code: http.StatusServiceUnavailable,
		}
	case r.Method == http.MethodHead:
		w.WriteHeader(http.StatusNoContent)
		return
	default:
		httpd.WriteJSON(w, http.StatusOK, body)
		return
	}
	httpd.WriteJSON(w, refusal.Code, map[string]*catalogError{"error": refusal})
}

func catalogConfig(*http.Request) (any, error) { //nolint:unparam // It has the form of the other routes.
	const namespace = " /v1/{prefix}/namespaces/{namespace}"
	return map[string]any{"defaults": struct{}{}, "overrides": struct{}{}, "endpoints": []string{
		"GET /v1/{prefix}/namespaces", "GET" + namespace, "HEAD" + namespace,
		"GET" + namespace + "/tables", "GET" + namespace + "/tables/{table}", "HEAD" + namespace + "/tables/{table}",
	}}, nil
}

// catalogEntry is a table with its connector.
type catalogEntry struct {
	task.ServedTable
	connector string
	config    map[string]string
}

// catalogView has the tables that the sender of a request may see.
type catalogView struct {
	entries []catalogEntry
	// incomplete is why some connector's tables are unknown. One such connector must not hide the tables of the others.
	incomplete error
}

// isInCatalog tells whether the catalog that a request names has the tables of a connector.
func isInCatalog(r *http.Request, connector string, config map[string]string) bool {
	if named := r.PathValue("connector"); named != "" {
		return named == connector
	}
	if !owner.Has(config) {
		return true
	}
	o, err := owner.Of(config)
	return err == nil && o.Principal == service.IdentityOf(r.Context()).Principal
}

// viewCatalog leaves out other namespaces and tables than those in the request's path.
func (a *API) viewCatalog(r *http.Request) (view catalogView, _ error) {
	ctx := r.Context()
	if err := a.Herder.AwaitReadable(ctx); err != nil {
		return view, err
	}

	connectors := a.Herder.Snapshot().Connectors
	for _, name := range slices.Sorted(maps.Keys(connectors)) {
		config := connectors[name].Config
		if !isInCatalog(r, name, config) {
			continue
		}

		tables, err := a.Herder.Runtime.ServedTables(ctx, name, config)
		if err != nil {
			view.incomplete = fmt.Errorf("connector %s: %w", name, err)
		}

		for _, t := range tables {
			asked := tablesink.Name{Namespace: cmp.Or(r.PathValue("namespace"), t.Namespace), Table: cmp.Or(r.PathValue("table"), t.Table)}
			if t.Name != asked {
				continue
			}
			allowed, err := a.Env.May(ctx, service.IdentityOf(ctx), acl.Topic, acl.Read, t.Topic)
			if err != nil {
				return view, fmt.Errorf("check the permissions: %w", err)
			}
			if allowed {
				view.entries = append(view.entries, catalogEntry{ServedTable: t, connector: name, config: config})
			}
		}
	}
	return view, nil
}

func (a *API) listNamespaces(r *http.Request) (any, error) {
	view, err := a.viewCatalog(r)
	if err != nil {
		return nil, err
	}
	if len(view.entries) == 0 && view.incomplete != nil {
		return nil, view.incomplete
	}

	names := map[string]bool{}
	for _, e := range view.entries {
		names[e.Namespace] = true
	}
	if parent := r.URL.Query().Get("parent"); parent != "" {
		if !names[parent] {
			return nil, noNamespace(parent)
		}
		clear(names) // Namespaces have one level.
	}

	namespaces := [][]string{}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		namespaces = append(namespaces, []string{name})
	}
	return map[string]any{"namespaces": namespaces}, nil
}

func noNamespace(name string) error {
	return catalogErrorf(http.StatusNotFound, "NoSuchNamespaceException", "Namespace does not exist: %.200s", name)
}

// viewNamespace fails unless the sender may see a table in the request's namespace.
func (a *API) viewNamespace(r *http.Request) (catalogView, error) {
	view, err := a.viewCatalog(r)
	if err != nil || len(view.entries) > 0 {
		return view, err
	}
	if view.incomplete != nil {
		return view, view.incomplete
	}
	return view, noNamespace(r.PathValue("namespace"))
}

func (a *API) loadNamespace(r *http.Request) (any, error) {
	_, err := a.viewNamespace(r)
	return map[string]any{"namespace": []string{r.PathValue("namespace")}, "properties": struct{}{}}, err
}

type tableIdentifier struct {
	Namespace []string `json:"namespace"`
	Name      string   `json:"name"`
}

// listTables includes a table that cannot be read, so that loading it reports the failure.
func (a *API) listTables(r *http.Request) (any, error) {
	view, err := a.viewNamespace(r)
	if err != nil {
		return nil, err
	}

	names := map[string]bool{}
	for _, e := range view.entries {
		if _, err := a.Herder.Runtime.LoadTable(r.Context(), e.connector, e.config, e.Topic); !errors.Is(err, tablesink.ErrNoTable) {
			names[e.Table] = true
		}
	}

	identifiers := []tableIdentifier{}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		identifiers = append(identifiers, tableIdentifier{[]string{r.PathValue("namespace")}, name})
	}
	return map[string]any{"identifiers": identifiers}, nil
}

type loadedTable struct {
	Location string          `json:"metadata-location"`
	Metadata json.RawMessage `json:"metadata"`
	Config   struct{}        `json:"config"`
}

// loadTable refuses a name that two tables have, since the reader could get another one than it has meant.
func (a *API) loadTable(r *http.Request) (any, error) {
	view, err := a.viewCatalog(r)
	if err != nil {
		return nil, err
	}

	name := r.PathValue("namespace") + "." + r.PathValue("table")
	var found *loadedTable
	for _, e := range view.entries {
		metadata, err := a.Herder.Runtime.LoadTable(r.Context(), e.connector, e.config, e.Topic)
		switch {
		case errors.Is(err, tablesink.ErrNoTable):
		case err != nil:
			return nil, fmt.Errorf("connector %s: %w", e.connector, err)
		case found != nil && found.Location != metadata.Location:
			return nil, catalogErrorf(http.StatusConflict, "AlreadyExistsException",
				"Several connectors have a table %.400s; give them different values of table.namespace, or use the catalog of one, "+
					"%s/connectors/NAME", name, CatalogPath)
		default:
			found = &loadedTable{Location: metadata.Location, Metadata: metadata.Content}
		}
	}

	switch {
	case found != nil:
		return found, nil
	case view.incomplete != nil:
		return nil, view.incomplete
	}
	return nil, catalogErrorf(http.StatusNotFound, "NoSuchTableException", "Table does not exist, or you may not read its topic: %.400s. "+
		"The tables of another user's connector are in the catalog %s/connectors/NAME", name, CatalogPath)
}
