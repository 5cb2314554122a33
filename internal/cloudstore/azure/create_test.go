// SPDX-License-Identifier: Apache-2.0

package azure

import (
	"errors"
	"io/fs"
	"net/http"
	"testing"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestCreateRefusesAnExistingBlob(t *testing.T) {
	s := storeAt(t, func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "condition", r.Header.Get("If-None-Match"), "*")
		w.Header().Set("x-ms-error-code", "BlobAlreadyExists")
		w.WriteHeader(http.StatusConflict)
	})

	err := Conditional{s.(*store)}.Create(t.Context(), "k", []byte("x"))
	if !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v, want %v", err, fs.ErrExist)
	}
}

func TestTheURIForQueryEnginesHasNoSignature(t *testing.T) {
	settings := map[string]string{"url": "azure://box/p", "store.url": "https://lake.blob.example.test", "azure.sas.token": "?sig=hunter2"}
	s := assert.Must(OpenConditional(assert.Must(config.ParseStore("", settings)), &http.Transport{}))
	assert.Equal(t, "URI", s.HadoopURI(), "abfss://box@lake.dfs.example.test/p/")
}
