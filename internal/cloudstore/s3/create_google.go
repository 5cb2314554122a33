// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"gregor/internal/base/objstore"
)

// createInGoogle sends the request itself. Google's condition for writes is a header of its own, which it does not accept
// together with the headers of Amazon's signature.
func (s Conditional) createInGoogle(ctx context.Context, key string, content []byte) error {
	if s.client.encryption != nil {
		return fmt.Errorf("%w: a conditional write to Google Cloud Storage with settings for encryption", objstore.ErrUnsupported)
	}

	address := strings.TrimSuffix(s.settings.Endpoint, "/") + s3utils.EncodePath("/"+s.client.Bucket+"/"+key)
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, address, bytes.NewReader(content))
	if err != nil {
		return err
	}
	request.Header.Set("X-Goog-If-Generation-Match", "0")
	if s.settings.CannedACL != "" {
		request.Header.Set("X-Goog-Acl", s.settings.CannedACL)
	}
	googleSigning.sign(request, content, s.settings.AccessKey, s.settings.SecretKey.Reveal(), time.Now())

	response, err := s.transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		return nil
	}

	var refusal minio.ErrorResponse
	_ = xml.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(&refusal) // Without a body, the status remains.
	refusal.StatusCode = response.StatusCode
	return refusal
}

// signing has the words in which the vendors' forms of signature version 4 differ.
type signing struct{ vendor, headerPrefix, region, service string }

var googleSigning = signing{vendor: "GOOG4", headerPrefix: "X-Goog-", region: "auto", service: "storage"}

// sign adds the signature to a request that has no query.
func (s signing) sign(r *http.Request, content []byte, accessKey, secretKey string, now time.Time) {
	stamp, contentHash := now.UTC().Format("20060102T150405Z"), fmt.Sprintf("%x", sha256.Sum256(content))
	r.Header.Set(s.headerPrefix+"Date", stamp)
	r.Header.Set(s.headerPrefix+"Content-Sha256", contentHash)

	names, values := []string{"host"}, map[string]string{"host": r.URL.Host}
	for name := range r.Header {
		names, values[strings.ToLower(name)] = append(names, strings.ToLower(name)), r.Header.Get(name)
	}
	slices.Sort(names)
	lines := []string{r.Method, r.URL.EscapedPath(), ""}
	for _, name := range names {
		lines = append(lines, name+":"+values[name])
	}
	signedNames := strings.Join(names, ";")
	canonical := strings.Join(append(lines, "", signedNames, contentHash), "\n")

	// The key is derived from each part of the scope in turn, and then signs the text.
	algorithm := s.vendor + "-HMAC-SHA256"
	parts := []string{stamp[:8], s.region, s.service, strings.ToLower(s.vendor) + "_request"}
	scope := strings.Join(parts, "/")
	text := fmt.Sprintf("%s\n%s\n%s\n%x", algorithm, stamp, scope, sha256.Sum256([]byte(canonical)))
	signature := []byte(s.vendor + secretKey)
	for _, part := range append(parts, text) {
		mac := hmac.New(sha256.New, signature)
		mac.Write([]byte(part))
		signature = mac.Sum(nil)
	}

	r.Header.Set("Authorization",
		fmt.Sprintf("%s Credential=%s/%s, SignedHeaders=%s, Signature=%x", algorithm, accessKey, scope, signedNames, signature))
}
