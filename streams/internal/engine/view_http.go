// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"time"

	"gregor/streams/internal/query"
	"gregor/streams/internal/serde"
)

// ServeLookups lets Config.Listen answer for single keys of each store in JSON, which the console asks for.
func (t *Topology) ServeLookups(in Instance) {
	for _, s := range t.connected {
		v := View{instance: in, state: s}
		in.ServeLookups(s.spec, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { v.Serve(w, r, s.key.New()) }))
	}
}

// Serve is streams.View.ServeHTTP. key is a new variable for the key, whose type a view without a store does not know.
func (v View) Serve(w http.ResponseWriter, r *http.Request, key Ref) {
	w.Header().Set("Content-Type", "application/json")
	text := r.PathValue("key")
	if text == "" {
		v.serveAll(w, r)
		return
	}

	if err := parseKey(text, key); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if v.err != nil {
		serveError(w, v.err)
		return
	}

	value := v.state.value.New()
	ok, err := v.Get(r.Context(), key, value)
	if ok {
		err = json.NewEncoder(w).Encode(serde.Deref(value))
	}
	if err != nil {
		serveError(w, err)
	} else if !ok {
		http.Error(w, "no such key", http.StatusNotFound)
	}
}

func parseKey(text string, into Ref) error {
	if k := reflect.ValueOf(into).Elem(); k.Kind() == reflect.String {
		k.SetString(text)
	} else if err := json.Unmarshal([]byte(text), into); err != nil {
		return fmt.Errorf("the key must be JSON for the type %T: %w", serde.Deref(into), err)
	}
	return nil
}

// encodeText returns the bytes of a key that is given as in a URL. They are never nil.
func encodeText(codec *serde.Codec, text string) ([]byte, error) {
	key := codec.New()
	if err := parseKey(text, key); err != nil {
		return nil, err
	}
	if codec.IsNil(key) {
		return nil, serde.ErrNil
	}
	encoded, err := codec.Append(nil, key)
	return append([]byte{}, encoded...), err
}

func (v View) plainKeyOf(text string) ([]byte, error) {
	if w, ok := v.state.key.Serde.(WindowedKeys); ok && v.state.spec.Layout.Segmented() {
		return encodeText(w.PlainCodec(), text)
	}
	return encodeText(v.state.key, text)
}

func (v View) serveAll(w http.ResponseWriter, r *http.Request) {
	if v.err != nil {
		serveError(w, v.err)
		return
	}
	bounds, err := query.ParseRange(r.URL.RawQuery, v.state.spec.Layout, v.plainKeyOf)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	type entry struct {
		Key   any       `json:"key"`
		Value any       `json:"value"`
		Time  time.Time `json:"time"`
	}
	before, end := "[", "[]"
	for e, err := range v.within(r.Context(), bounds) {
		var encoded []byte
		if err == nil {
			encoded, err = json.Marshal(entry{serde.Deref(e.Key), serde.Deref(e.Value), e.Time})
		}
		if err != nil && before == "[" {
			serveError(w, err)
			return
		} else if err != nil {
			panic(http.ErrAbortHandler) // The status is sent: only a broken response can tell the client.
		}
		_, _ = fmt.Fprintf(w, "%s%s", before, encoded) // A failure ends the request's context.
		before, end = ",\n", "]"
	}
	_, _ = fmt.Fprintln(w, end)
}

func serveError(w http.ResponseWriter, err error) {
	code := http.StatusInternalServerError
	if errors.Is(err, query.ErrUnavailable) {
		code = http.StatusServiceUnavailable
	}
	http.Error(w, err.Error(), code)
}
