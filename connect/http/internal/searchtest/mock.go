// SPDX-License-Identifier: Apache-2.0

package searchtest

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
)

// mock answers as OpenSearch 3.5 does, as far as the sink and its tests go.
type mock struct {
	mu        sync.Mutex
	indices   map[string]*index
	templates []template
	generated int // ids of documents and indices
}

type index struct {
	Aliases  map[string]alias `json:"aliases"`
	Mappings field            `json:"mappings"`
	Settings settings         `json:"settings"`
	Stream   string           `json:"data_stream,omitempty"`

	closed    bool
	documents map[string]*document
}

type alias struct {
	IsWriteIndex bool `json:"is_write_index,omitempty"`
}

type settings struct {
	// Index is the form in which the server describes the settings.
	Index struct {
		UUID      string `json:"uuid"`
		GCDeletes string `json:"gc_deletes,omitempty"`
	} `json:"index"`

	Shards     int    `json:"number_of_shards,omitempty"`
	WriteBlock bool   `json:"index.blocks.write,omitempty"`
	DiskBlock  bool   `json:"index.blocks.read_only_allow_delete,omitempty"`
	GCDeletes  string `json:"index.gc_deletes,omitempty"`
	Pipeline   string `json:"default_pipeline,omitempty"`
}

type template struct {
	Patterns []string  `json:"index_patterns"`
	Stream   *struct{} `json:"data_stream"`
	Template struct {
		Mappings json.RawMessage `json:"mappings"`
	} `json:"template"`
}

// outcome is the answer to an item of a bulk request, or a refusal of any request.
type outcome struct {
	Status int    `json:"status"`
	Error  *cause `json:"error,omitempty"`
}

type cause struct {
	Type   string `json:"type"`
	Reason string `json:"reason"`
}

func refuse(status int, kind, reason string) *outcome { return &outcome{status, &cause{kind, reason}} }

func illegal(reason string) *outcome {
	return refuse(http.StatusBadRequest, "illegal_argument_exception", reason)
}

func notFound(name string) *outcome {
	return refuse(http.StatusNotFound, "index_not_found_exception", "no such index ["+name+"]")
}

func diskBlock() *outcome {
	return refuse(http.StatusTooManyRequests, "cluster_block_exception", "disk usage exceeded flood-stage watermark")
}

func newMock() *mock { return &mock{indices: map[string]*index{}} }

func (m *mock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := readBody(r)
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if len(body) > MaxRequestBytes {
		w.WriteHeader(http.StatusRequestEntityTooLarge)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	name, rest, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	answer, refusal := m.route(r.Method, name, rest, body)
	if refusal != nil {
		w.WriteHeader(refusal.Status)
		answer = refusal
	}
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(answer) // The client may be gone.
}

func readBody(r *http.Request) ([]byte, error) {
	if r.Header.Get("Content-Encoding") != "gzip" {
		return io.ReadAll(r.Body)
	}
	plain, err := gzip.NewReader(r.Body)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(plain)
}

func decode[T any](body []byte, into *T) *outcome {
	if len(body) == 0 || json.Unmarshal(body, into) == nil {
		return nil
	}
	return refuse(http.StatusBadRequest, "parse_exception", "failed to parse")
}

func (m *mock) route(method, name, rest string, body []byte) (answer any, _ *outcome) {
	acknowledged := map[string]bool{"acknowledged": true}
	switch {
	case name == "_bulk":
		return m.bulk(body)
	case name == "_index_template":
		m.templates = append(m.templates, template{})
		return acknowledged, decode(body, &m.templates[len(m.templates)-1])
	case name == "_data_stream":
		return acknowledged, m.createStream(rest)
	case rest == "" && method == http.MethodPut:
		return acknowledged, m.createIndex(name, body)
	}
	found := m.resolve(name)
	switch {
	case len(found) == 0:
		return nil, notFound(name)
	case rest == "" && method == http.MethodGet:
		return found, nil
	case rest == "_search":
		return search(found), nil
	case rest == "_count":
		return map[string]int{"count": len(search(found)["hits"]["hits"])}, nil
	case rest == "_rollover":
		return acknowledged, m.addGeneration(name)
	}
	for own, x := range found {
		if refusal := m.change(method+" "+rest, own, x, body); refusal != nil {
			return nil, refusal
		}
	}
	return acknowledged, nil
}

func (m *mock) change(request, name string, x *index, body []byte) *outcome {
	switch request {
	case "PUT _mapping":
		if x.Settings.DiskBlock {
			return diskBlock()
		}
		return x.Mappings.put(body)
	case "PUT _settings":
		return decode(body, &x.Settings)
	case "POST _close":
		x.closed = true
	case "DELETE ":
		delete(m.indices, name)
	case "POST _delete_by_query":
		clear(x.documents)
	case "POST _update_by_query":
		for _, d := range x.documents {
			d.version++
		}
	case "POST _refresh":
	default:
		return illegal("the mock does not know " + request)
	}
	return nil
}

// resolve returns the indices behind a list of indices, aliases and data streams.
func (m *mock) resolve(list string) map[string]*index {
	found := map[string]*index{}
	for name := range strings.SplitSeq(list, ",") {
		for own, x := range m.indices {
			if _, aliased := x.Aliases[name]; aliased || own == name || x.Stream == name {
				found[own] = x
			}
		}
	}
	return found
}

func (m *mock) templateFor(name string) template {
	for _, t := range m.templates {
		if matches, _ := path.Match(t.Patterns[0], name); matches {
			return t
		}
	}
	return template{}
}

func exists(name string) *outcome {
	return refuse(http.StatusBadRequest, "resource_already_exists_exception", "["+name+"] already exists")
}

func (m *mock) createIndex(name string, body []byte) *outcome {
	t := m.templateFor(name)
	switch {
	case name != strings.ToLower(name) || strings.ContainsAny(name[:1], "_-+"):
		return refuse(http.StatusBadRequest, "invalid_index_name_exception", "Invalid index name ["+name+"]")
	case m.indices[name] != nil:
		return exists(name)
	case t.Stream != nil:
		return illegal("cannot create index with name [" + name + "], because it matches with template that creates data streams only")
	}
	x := m.newIndex("")
	if refusal := x.Mappings.put(t.Template.Mappings); refusal != nil {
		return refusal
	}
	m.indices[name] = x
	refusal := decode(body, x)
	x.Settings.Index.GCDeletes = x.Settings.GCDeletes
	return refusal
}

func (m *mock) newIndex(stream string) *index {
	m.generated++
	x := &index{Stream: stream, documents: map[string]*document{}}
	x.Settings.Index.UUID = fmt.Sprint("uuid", m.generated)
	return x
}

func (m *mock) createStream(name string) *outcome {
	switch {
	case m.templateFor(name).Stream == nil:
		return illegal("no matching index template found for data stream [" + name + "]")
	case len(m.resolve(name)) > 0:
		return exists(name)
	}
	return m.addGeneration(name)
}

func (m *mock) addGeneration(stream string) *outcome {
	x := m.newIndex(stream)
	m.indices[fmt.Sprintf(".ds-%s-%06d", stream, len(m.resolve(stream))+1)] = x
	return x.Mappings.put([]byte(`{"properties":{"@timestamp":{"type":"date"}}}`))
}

// writeIndex creates what a write needs, unless the write is a deletion without a version.
func (m *mock) writeIndex(name string, creates bool) (*index, *outcome) {
	found := m.resolve(name)
	if len(found) == 0 && !creates {
		return nil, notFound(name)
	}
	if len(found) == 0 {
		refusal := m.createStream(name)
		if refusal != nil {
			refusal = m.createIndex(name, nil)
		}
		if refusal != nil {
			return nil, refusal
		}
		found = m.resolve(name)
	}
	for _, own := range slices.Backward(slices.Sorted(maps.Keys(found))) {
		if x := found[own]; len(found) == 1 || x.Stream == name || x.Aliases[name].IsWriteIndex {
			return x, nil
		}
	}
	return nil, illegal("no write index is defined for alias [" + name + "]")
}

func search(found map[string]*index) map[string]map[string][]hit {
	hits := []hit{}
	for _, x := range found {
		for id, d := range x.documents {
			if d.source != nil {
				hits = append(hits, hit{id, d.source})
			}
		}
	}
	return map[string]map[string][]hit{"hits": {"hits": hits}}
}
