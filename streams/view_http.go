// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"time"
)

// ServeHTTP answers with the value of the path value "key", as JSON. A key that
// is not a string is written as JSON. Without a key, it answers with an array of
// all entries, each with "key", "value" and "time".
//
// The status is 400 for an invalid key, 404 for an absent one, and 503 for [ErrUnavailable].
func (v View[K, V]) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	text := r.PathValue("key")
	if text == "" {
		v.serveAll(w, r)
		return
	}
	var key K
	if k := reflect.ValueOf(&key).Elem(); k.Kind() == reflect.String {
		k.SetString(text)
	} else if err := json.Unmarshal([]byte(text), &key); err != nil {
		http.Error(w, fmt.Sprintf("the key must be JSON for the type %T: %v", key, err), http.StatusBadRequest)
		return
	}
	value, ok, err := v.Get(r.Context(), key)
	if ok {
		err = json.NewEncoder(w).Encode(value)
	}
	if err != nil {
		serveError(w, err)
	} else if !ok {
		http.Error(w, "no such key", http.StatusNotFound)
	}
}

func (v View[K, V]) serveAll(w http.ResponseWriter, r *http.Request) {
	type entry struct {
		Key   K         `json:"key"`
		Value V         `json:"value"`
		Time  time.Time `json:"time"`
	}
	before, end := "[", "[]"
	for e, err := range v.All(r.Context()) {
		var encoded []byte
		if err == nil {
			encoded, err = json.Marshal(entry{e.Key, e.Value, e.Time})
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

// serveLookups lets Config.Listen answer for single keys of a store in JSON, which the console asks for.
func (s stored[K, V]) serveLookups(a *App) {
	a.instance.ServeLookups(s.spec, View[K, V]{app: a, state: s})
}

func (a *App) serveLookups() {
	for _, s := range a.topology.connected {
		s.(interface{ serveLookups(*App) }).serveLookups(a)
	}
}

func serveError(w http.ResponseWriter, err error) {
	code := http.StatusInternalServerError
	if errors.Is(err, ErrUnavailable) {
		code = http.StatusServiceUnavailable
	}
	http.Error(w, err.Error(), code)
}
