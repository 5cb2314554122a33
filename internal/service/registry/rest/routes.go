// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gregor/internal/schema"
	"gregor/internal/security/acl"
	"gregor/internal/service/httpd"
	"gregor/internal/service/registry/subjects"
)

type route struct {
	method, pattern string
	needs           acl.Operation // on the subject of the path
	serve           func(*call) (any, error)
}

// filtered is for routes that show nothing of subjects, or only of those that the identity may describe.
const filtered acl.Operation = 0

var routes = []route{
	{"GET", "", filtered, (*call).root},
	{"POST", "", filtered, (*call).root},
	{"GET", "v1/metadata/id", filtered, (*call).clusterID},
	{"GET", "v1/metadata/version", filtered, (*call).apiVersion},
	{"GET", "contexts", filtered, (*call).contexts},
	{"GET", "gregor/refusals", filtered, (*call).listRefusals},

	{"GET", "schemas", filtered, (*call).listSchemas},
	{"GET", "schemas/types", filtered, (*call).types},
	{"GET", "schemas/ids/{id}", filtered, (*call).getSchema},
	{"GET", "schemas/ids/{id}/schema", filtered, (*call).getSchemaText},
	{"GET", "schemas/ids/{id}/subjects", filtered, (*call).subjectsOfSchema},
	{"GET", "schemas/ids/{id}/versions", filtered, (*call).versionsOfSchema},
	{"GET", "schemas/guids/{guid}", filtered, (*call).getSchema},
	{"GET", "schemas/guids/{guid}/ids", filtered, (*call).idsOfSchema},

	{"GET", "subjects", filtered, (*call).listSubjects},
	{"POST", "subjects/{subject}", acl.Describe, (*call).lookup},
	{"DELETE", "subjects/{subject}", acl.Delete, (*call).deleteSubject},
	{"GET", "subjects/{subject}/metadata", acl.Describe, (*call).latestWithMetadata},
	{"GET", "subjects/{subject}/versions", acl.Describe, (*call).listVersions},
	{"POST", "subjects/{subject}/versions", acl.Write, (*call).register},
	{"GET", "subjects/{subject}/versions/{version}", acl.Describe, (*call).getVersion},
	{"DELETE", "subjects/{subject}/versions/{version}", acl.Delete, (*call).deleteVersion},
	{"GET", "subjects/{subject}/versions/{version}/schema", acl.Describe, (*call).getVersionText},
	{"GET", "subjects/{subject}/versions/{version}/referencedby", acl.Describe, (*call).referencedBy},
	{"POST", "compatibility/subjects/{subject}/versions", acl.Describe, (*call).testCompatibility},
	{"POST", "compatibility/subjects/{subject}/versions/{version}", acl.Describe, (*call).testCompatibility},

	{"GET", "config", filtered, (*call).getConfig},
	{"PUT", "config", acl.AlterConfigs, (*call).setConfig},
	{"DELETE", "config", acl.AlterConfigs, (*call).deleteConfig},
	{"GET", "config/{subject}", acl.Describe, (*call).getConfig},
	{"PUT", "config/{subject}", acl.AlterConfigs, (*call).setConfig},
	{"DELETE", "config/{subject}", acl.AlterConfigs, (*call).deleteConfig},
	{"GET", "mode", filtered, (*call).getMode},
	{"PUT", "mode", acl.AlterConfigs, (*call).setMode},
	{"DELETE", "mode", acl.AlterConfigs, (*call).deleteMode},
	{"GET", "mode/{subject}", acl.Describe, (*call).getMode},
	{"PUT", "mode/{subject}", acl.AlterConfigs, (*call).setMode},
	{"DELETE", "mode/{subject}", acl.AlterConfigs, (*call).deleteMode},
}

// findRoute also sets the call's parameters and context. Unlike http.ServeMux
// it never redirects, and ignores repeated and trailing slashes.
func (c *call) findRoute() (route, error) {
	path := segments(c.request.URL.EscapedPath())
	for i := range path {
		path[i], _ = url.PathUnescape(path[i]) // EscapedPath is valid
	}
	if len(path) >= 2 && path[0] == "contexts" {
		c.context, path = "."+strings.TrimPrefix(strings.Trim(path[1], ":"), "."), path[2:]
	}
	status := http.StatusNotFound
	for _, r := range routes {
		c.params = match(segments(r.pattern), path)
		if c.params == nil {
			continue
		}
		if r.method == c.request.Method || (r.method == http.MethodGet && c.request.Method == http.MethodHead) {
			return r, nil
		}
		status = http.StatusMethodNotAllowed
	}
	return route{}, httpd.Errorf(status, "HTTP %d %s", status, http.StatusText(status))
}

func segments(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
}

// match returns the parameters of a path, or nil if it does not match.
func match(pattern, path []string) map[string]string {
	if !slices.EqualFunc(pattern, path, func(want, got string) bool { return want[0] == '{' || want == got }) {
		return nil
	}
	params := map[string]string{}
	for i, segment := range pattern {
		if segment[0] == '{' {
			params[strings.Trim(segment, "{}")] = path[i]
		}
	}
	return params
}

func (c *call) root() (any, error) { return struct{}{}, nil }

func (c *call) types() (any, error) {
	return []schema.Format{schema.JSON, schema.Protobuf, schema.Avro}, nil
}

func (c *call) contexts() (any, error) { return page(c, c.state.Contexts()) }

// apiVersion names the release of Confluent's registry whose API this one follows.
func (c *call) apiVersion() (any, error) {
	return subjects.Object{"version": "8.0.0", "commitId": "gregor"}, nil
}

func (c *call) clusterID() (any, error) {
	id, err := c.Store.ClusterID(c.ctx)
	clusters := subjects.Object{"kafka-cluster": id, "schema-registry-cluster": c.Group}
	return subjects.Object{"id": "", "scope": subjects.Object{"path": []string{}, "clusters": clusters}}, err
}
