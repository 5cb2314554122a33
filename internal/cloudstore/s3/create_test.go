// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"gregor/internal/cloudstore/storehttp"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/mockhttp"
)

func TestCreateSendsEachVendorsCondition(t *testing.T) {
	for service, want := range map[config.StoreService]string{config.ServiceS3: "*/", config.ServiceGoogle: "/0"} {
		network := mockhttp.New(t)
		c := settingsFor(network.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			assert.Equal(t, "conditions", r.Header.Get("If-None-Match")+"/"+r.Header.Get("X-Goog-If-Generation-Match"), want)
			if r.URL.Path == "/bucket/p/taken" {
				w.WriteHeader(http.StatusPreconditionFailed)
			}
		})), withKey)
		c.Service, c.PathStyle = service, new(true)
		transport := assert.Must(storehttp.NewTransport(c))
		transport.DialContext = network.Dial
		s := assert.Must(OpenConditional(c, transport))

		assert.NoError(t, s.Create(t.Context(), "new", []byte("x")))
		if err := s.Create(t.Context(), "taken", []byte("x")); !errors.Is(err, fs.ErrExist) {
			t.Errorf("%s: got %v, want %v", service, err, fs.ErrExist)
		}
	}
}

func TestTheSignatureInAmazonsWordsIsTheLibrarys(t *testing.T) {
	content := []byte("content")
	request := func() *http.Request {
		return assert.Must(http.NewRequest(http.MethodPut, "https://store.test/bucket/a%20b", bytes.NewReader(content)))
	}
	want := request()
	want.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256(content)))
	want = signer.SignV4(*want, "user", "password", "", "auto")

	got, at := request(), assert.Must(time.Parse("20060102T150405Z", want.Header.Get("X-Amz-Date")))
	signing{vendor: "AWS4", headerPrefix: "X-Amz-", region: "auto", service: "s3"}.sign(got, content, "user", "password", at)
	assert.Equal(t, "authorization", got.Header.Get("Authorization"), want.Header.Get("Authorization"))
}
